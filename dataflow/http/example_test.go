package http_test

import (
	"fmt"
	"io"
	nethttp "net/http"
	"net/http/httptest"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/http"
)

func ExamplePostJSON() {
	server := httptest.NewServer(nethttp.HandlerFunc(func(_ nethttp.ResponseWriter, q *nethttp.Request) {
		body, _ := io.ReadAll(q.Body)
		fmt.Println(q.Method, string(body))
	}))
	defer server.Close()

	type Alert struct{ Sensor, State string }
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		alerts := dataflowtest.FromSlice(g, "alerts", []Alert{{"boiler", "hot"}, {"boiler", "normal"}})
		http.PostJSON(alerts, "notify", http.Endpoint{URL: server.URL}, func(a Alert) string { return a.Sensor })
	})
	// Output:
	// POST {"Sensor":"boiler","State":"hot"}
	// POST {"Sensor":"boiler","State":"normal"}
}

// This flow passes GitHub's pushes on, in order for each branch.
func ExampleReadJSON() {
	type Push struct{ Ref, After string }
	flow := dataflow.Define("pushes", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		hooks := http.ReadJSON[Push](g, "github", http.Listener{
			Address: ":8090", Secret: "env:GITHUB_SECRET", SignatureHeader: "X-Hub-Signature-256",
		})
		pushes := dataflow.Map(hooks, "push", func(w http.Webhook[Push]) Push { return w.Body })
		http.PostJSON(pushes, "build", http.Endpoint{URL: "env:BUILD_URL"}, func(p Push) string { return p.Ref })
	})
	_, err := flow.Build(flow.Params())
	fmt.Println(err)
	// Output: <nil>
}
