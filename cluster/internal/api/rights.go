package api

import (
	"errors"
	"net/http"
	"strings"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/cluster/internal/access"
)

// rights has the right that each route and each method needs. One without a row is refused. The routes of a job have
// the same rows below /jobs/NAME.
//
// Answers that only need [access.View] must have no keys, records, flags or texts of errors for a caller without
// [access.Inspect]; see viewer.go.
var rights = map[string]access.Right{
	"GET /healthz":     access.Probe,
	"GET /readyz":      access.Probe,
	"GET /readyz/node": access.Probe,

	"GET /{$}":               access.View,
	"GET /console/{file}":    access.View,
	"GET /jobs/{name}":       access.View,
	"GET /jobs/{name}/{$}":   access.View,
	"/jobs/{name}/{page...}": access.View,
	metricsRoute:             access.View,
	"GET /why":               access.View,
	"GET /workload":          access.View,
	profilesRoute:            access.Inspect,
	"POST /savepoint":        access.Operate,
	"POST /stop":             access.Operate,

	"GET /tables/{table}":                      access.Read,
	"GET /tables/{table}/{key...}":             access.Read,
	"GET /jobs/{name}/tables/{table}":          access.Read,
	"GET /jobs/{name}/tables/{table}/{key...}": access.Read,
	"GET /watch/{table}":                       access.Read,
	"GET /watch/{table}/{key...}":              access.Read,
	"GET /jobs/{name}/watch/{table}":           access.Read,
	"GET /jobs/{name}/watch/{table}/{key...}":  access.Read,

	"AdminService/DeleteCheckpoint": access.Operate,
	"AdminService/ListCheckpoints":  access.View,
	"AdminService/RemoveNode":       access.Operate,

	"ConsoleService/GetAccess":    access.View,
	"ConsoleService/GetCluster":   access.View,
	"ConsoleService/GetOverview":  access.View,
	"ConsoleService/GetPlan":      access.View,
	"ConsoleService/GetTuner":     access.View,
	"ConsoleService/GetVertex":    access.View,
	"ConsoleService/ListSplits":   access.View,
	"ConsoleService/ListSubtasks": access.View,

	"DeployService/ApplyJob": access.Operate,

	"ExportService/ExportCheckpoint": access.Records, // it also needs Operate

	"HistoryService/ListCheckpointRuns": access.View,
	"HistoryService/ListEvents":         access.View,
	"HistoryService/ReadHistory":        access.View,
	"HistoryService/ReadMoment":         access.View,

	"InspectService/GetState":        access.Records,
	"InspectService/ListDropped":     access.Records,
	"InspectService/ListInspectable": access.Records,
	"InspectService/ListStateKeys":   access.Records,
	"InspectService/Tap":             access.Records,

	"NodeService/CloseJob":      access.Operate,
	"NodeService/ExplainJob":    access.View,
	"NodeService/GetJob":        access.View,
	"NodeService/ListJobs":      access.View,
	"NodeService/ListNodes":     access.View,
	"NodeService/OpenJob":       access.Operate,
	"NodeService/ReadLogs":      access.Inspect,
	"NodeService/StopJob":       access.Operate,
	"NodeService/SubmitJob":     access.Operate,
	"NodeService/TakeSavepoint": access.Operate,

	"ScaleService/BalanceJob": access.Operate,
	"ScaleService/DrainNode":  access.Operate,
	"ScaleService/RescaleJob": access.Operate,

	"SourceService/RereadTables": access.Operate,

	"StatusService/GetStatus":   access.View,
	"StatusService/WatchStatus": access.View,

	"TableService/GetRow":     access.Read,
	"TableService/WatchTable": access.Read,

	"TierService/ListTiers":      access.Inspect,
	"TierService/MeasureTier":    access.Operate,
	"TierService/SendCheckpoint": access.Operate,

	"TuneService/TuneJob": access.Inspect, // a request that changes something is an action, and needs Operate
}

// servicePrefix begins the paths of all services, also of those in v1alpha.
const servicePrefix = "/node.v1"

// A router is an [http.ServeMux] that enforces [rights].
type router struct {
	*http.ServeMux
	patterns []string
}

func newRouter() *router { return &router{ServeMux: http.NewServeMux()} }

// Handle adds a route, or all methods of a service.
func (r *router) Handle(pattern string, h http.Handler) {
	r.patterns = append(r.patterns, pattern)
	if strings.HasPrefix(pattern, servicePrefix) {
		r.ServeMux.Handle(pattern, guardService(h))
		return
	}
	r.ServeMux.HandleFunc(pattern, func(w http.ResponseWriter, req *http.Request) {
		if !permit(w, req, pattern) {
			return
		}
		if isViewer(req.Context()) && rights[pattern] != access.Read { // tables hide their own errors
			w = &errorHider{ResponseWriter: w}
		}
		h.ServeHTTP(w, req)
	})
}

// HandleFunc adds a route.
func (r *router) HandleFunc(pattern string, h http.HandlerFunc) { r.Handle(pattern, h) }

func guardService(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		_, method, _ := strings.Cut(strings.TrimPrefix(req.URL.Path, servicePrefix), ".")
		if _, ok := rights[method]; !ok {
			http.NotFound(w, req) // as for a method of a later release
		} else if permit(w, req, method) {
			h.ServeHTTP(w, req)
		}
	})
}

// permit reports whether a request has the right in a row of [rights]. If not, it refuses the request.
func permit(w http.ResponseWriter, req *http.Request, row string) bool {
	right, ok := rights[row]
	err := access.Of(req.Context()).Check(right)
	if !ok {
		err = connect.NewError(connect.CodePermissionDenied,
			errors.New("no right allows this route; this is a fault of Flyball"))
	}
	if err != nil {
		access.Refuse(w, req, err)
	}
	return err == nil
}
