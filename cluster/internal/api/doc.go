// Package api is the HTTP server of a node, and of a program that runs a flow alone.
//
// A [Server] has the routes, the Connect services, the guard and the limits. It gets all its answers from a [Process],
// and on a node also from a [Cluster]. Without a Cluster it refuses the requests that need one, and says why.
//
// The state of a job reaches the server in one form, [nodev1.Status]. The command why, the pages and the metrics are
// rendered from it. Routes such as POST /stop are adapters: they call the same methods as the services.
//
//	s := api.New(api.Config{Process: p, Guard: access.Guard{Token: token}})
//	go s.Serve(listener)
//	defer s.Close()
//
// Streams of served tables come from a [TableStream], and leave as server-sent events or as messages of the
// TableService.
//
// A request's header and body must each arrive within 5 seconds. A client that reads nothing for a minute is
// disconnected. Cross-origin POSTs are refused. Bytes of keys and errors that are not UTF-8 appear as \xNN.
//
// A [Client] calls the services of a server.
//
// The package belongs to the engine: programs do not import it.
package api
