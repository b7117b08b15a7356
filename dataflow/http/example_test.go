package http_test

import (
	"crypto/ed25519"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	nethttp "net/http"
	"net/http/httptest"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/format"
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

// printBuild builds a flow of sources, and prints its error.
func printBuild(sources func(g *dataflow.Graph)) {
	flow := dataflow.Define("example", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { sources(g) })
	_, err := flow.Build(flow.Params())
	fmt.Println(err)
}

// This source takes the batches of Vector or Fluent Bit, with Basic authentication.
func ExampleReadJSONValues() {
	type Line struct{ Host, Message string }
	printBuild(func(g *dataflow.Graph) {
		l := http.Listener{Address: ":8090", User: "vector", Token: "env:LOGS_PASSWORD", MaxBody: 16 << 20}
		dataflowtest.Collect(http.ReadJSONValues[Line](g, "logs", l), "out")
	})
	// Output: <nil>
}

// This source takes the commands of a Slack app.
func ExampleReadForm() {
	type Command struct {
		Command, Text string
		User          string `json:"user_id"`
	}
	printBuild(func(g *dataflow.Graph) {
		l := http.Listener{Address: ":8090", Secret: "env:SLACK_SIGNING_SECRET"}
		dataflowtest.Collect(http.ReadForm(g, "commands", l, http.From[Command](http.Slack())), "out")
	})
	// Output: <nil>
}

// This source takes uploads of CSV files, each as a whole or not at all.
func ExampleRead() {
	type Price struct {
		Article string
		Cents   int
	}
	printBuild(func(g *dataflow.Graph) {
		l := http.Listener{Address: ":8090", Token: "env:UPLOAD_KEY", TokenHeader: "X-API-Key", Status: 200}
		dataflowtest.Collect(http.Read(g, "prices", l, format.CSVFile[Price]()), "out")
	})
	// Output: <nil>
}

// This source takes protobuf. Each element of a message's list is a record.
func ExampleReadFunc() {
	decode := func(q *http.Request) (lines []string, err error) {
		var list structpb.ListValue
		err = proto.Unmarshal(q.Body, &list)
		for _, v := range list.GetValues() {
			lines = append(lines, v.GetStringValue())
		}
		return lines, err
	}
	printBuild(func(g *dataflow.Graph) {
		dataflowtest.Collect(http.ReadFunc(g, "lines", http.Listener{Address: "localhost:8090"}, decode), "out")
	})
	// Output: <nil>
}

// Four services share a port, each with its own path and secret.
func ExampleFrom() {
	printBuild(func(g *dataflow.Graph) {
		read := func(name string, l http.Listener, sender http.Sender) {
			l.Address, l.Path = ":8090", "/"+name
			dataflowtest.Collect(http.ReadJSON(g, name, l, http.From[json.RawMessage](sender)), name+"-out")
		}
		read("stripe", http.Listener{Secret: "env:STRIPE_SECRET", Remember: 96 * time.Hour}, http.Stripe())
		read("whatsapp", http.Listener{Secret: "env:APP_SECRET"}, http.Meta("env:VERIFY_TOKEN"))
		read("outlook", http.Listener{Secret: "env:CLIENT_STATE"}, http.MicrosoftGraph())
		read("azure", http.Listener{Token: "env:GRID_TOKEN"}, http.CloudEvents("eventgrid.azure.net"))
	})
	// Output: <nil>
}

// Amazon Data Firehose demands an answer with the ID of its request.
func ExampleSender() {
	const idHeader = "X-Amz-Firehose-Request-Id"
	firehose := http.Sender{Accept: func(q *http.Request) http.Answer {
		now := time.Now().UnixMilli()
		body, _ := json.Marshal(map[string]any{"requestId": q.Header.Get(idHeader), "timestamp": now})
		return http.Answer{Status: 200, Header: nethttp.Header{"Content-Type": {"application/json"}}, Body: body}
	}}
	type Delivery struct{ Records []struct{ Data []byte } }
	printBuild(func(g *dataflow.Graph) {
		dataflowtest.Collect(http.ReadJSON(g, "firehose", http.Listener{
			Address: ":8090", Token: "env:ACCESS_KEY", TokenHeader: "X-Amz-Firehose-Access-Key", IDHeader: idHeader,
		}, http.From[Delivery](firehose)), "out")
	})
	// Output: <nil>
}

// Discord signs with Ed25519, and checks an endpoint with a ping. The secret is the application's public key.
func ExampleSender_verify() {
	type Interaction struct{ Type int }
	discord := http.Sender{
		Verify: func(q *http.Request, keys [][]byte, _ time.Duration) error {
			signature, _ := hex.DecodeString(q.Header.Get("X-Signature-Ed25519"))
			signed := append([]byte(q.Header.Get("X-Signature-Timestamp")), q.Body...)
			for _, text := range keys {
				key, _ := hex.DecodeString(string(text))
				if len(key) == ed25519.PublicKeySize && ed25519.Verify(key, signed, signature) {
					return nil
				}
			}
			return errors.New("the signature is wrong")
		},
		Challenge: func(q *http.Request) *http.Answer {
			var i Interaction
			if json.Unmarshal(q.Body, &i) != nil || i.Type != 1 {
				return nil
			}
			header := nethttp.Header{"Content-Type": {"application/json"}}
			return &http.Answer{Header: header, Body: []byte(`{"type":1}`)}
		},
	}
	printBuild(func(g *dataflow.Graph) {
		l := http.Listener{Address: ":8090", Secret: "env:DISCORD_PUBLIC_KEY"}
		dataflowtest.Collect(http.ReadJSON(g, "discord", l, http.From[Interaction](discord)), "out")
	})
	// Output: <nil>
}
