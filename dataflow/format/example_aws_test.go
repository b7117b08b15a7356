package format_test

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
)

// printRecords prints the records of a file with a text, and then its dead letters.
func printRecords[T any](f format.File[T], text string) {
	dir, _ := os.MkdirTemp("", "logs")
	defer os.RemoveAll(dir)
	_ = os.WriteFile(filepath.Join(dir, "log"), []byte(text), 0o600)

	var records *dataflowtest.Collected[T]
	var letters *dataflowtest.Collected[dataflow.DeadLetter]
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		var bad dataflow.Stream[dataflow.DeadLetter]
		records = dataflowtest.Collect(file.ReadFormat(g, "in", dir, f, dataflow.OnError[T](dataflow.To(&bad))), "out")
		letters = dataflowtest.Collect(bad, "bad")
	})
	fmt.Printf("%+v\n", records.Values())
	for _, l := range letters.Values() {
		fmt.Printf("bad: %s\n", l.Raw)
	}
}

// Firehose puts nothing between records. The second one here is cut off.
func ExampleJSONValues() {
	type click struct{ Page string }
	printRecords(format.JSONValues[click](), `{"page":"/"}{"page":"/ca{"page":"/cart"}`)
	// Output:
	// [{Page:/} {Page:/cart}]
	// bad: {"page":"/ca
}

// The format reads the events of CloudTrail, and skips its digests.
func ExampleJSONElements() {
	type event struct{ EventName string }
	trail := format.JSONElements[event]("Records", format.SkipObjectsWith("digestStartTime"))
	printRecords(trail, `{"Records":[{"eventName":"CreateUser"},{"eventName":"PutObject"}]}`)
	printRecords(trail, `{"digestStartTime":"2026-03-01T12:00:00Z","logFiles":[]}`)
	// Output:
	// [{EventName:CreateUser} {EventName:PutObject}]
	// []
}

// The record has the first columns of an Application Load Balancer's log.
func ExampleAccessLog() {
	type request struct {
		Type             string
		At               time.Time
		Balancer, Client string
	}
	printRecords(format.AccessLog[request](), `h2 2026-03-01T12:00:00.5Z app/shop/1f 192.0.2.7:4100 - -1 -1 -1 503 - `+
		`34 366 "GET https://example.com:443/ HTTP/2.0" "curl/8.5.0" - -`)
	// Output: [{Type:h2 At:2026-03-01 12:00:00.5 +0000 UTC Balancer:app/shop/1f Client:192.0.2.7:4100}]
}

// CloudFront names its columns.
func ExampleW3CLog() {
	type request struct {
		At   time.Time `csv:"date time"`
		Path string    `csv:"cs-uri-stem"`
	}
	printRecords(format.W3CLog[request](),
		"#Version: 1.0\n#Fields: date time c-ip cs-uri-stem\n2026-03-01\t12:00:05\t192.0.2.7\t/index.html\n")
	// Output: [{At:2026-03-01 12:00:05 +0000 UTC Path:/index.html}]
}

// The flow logs of a VPC have a header, and spaces between their columns.
func ExampleCSVFile_flowLogs() {
	type flow struct {
		From  string `csv:"srcaddr"`
		Bytes int64  `csv:"bytes,optional"`
	}
	printRecords(format.CSVFile[flow](format.Delimiter(' '), format.Null("-")),
		"version srcaddr bytes log-status\n2 192.0.2.7 4249 OK\n2 - - NODATA\n")
	// Output: [{From:192.0.2.7 Bytes:4249} {From:- Bytes:0}]
}
