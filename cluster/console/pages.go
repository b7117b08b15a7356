package console

import (
	_ "embed" // pages.html
	"fmt"
	"html/template"
	"math"
	"net/url"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/script"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// JobPage returns the page of a job. Root is the address of the server's top, relative to the page.
func JobPage(root string, r *nodev1.GetOverviewResponse) (string, error) {
	return render("job", page{root, r.GetJob().GetName(), redact.Message(r)})
}

// ClusterPage returns the page at the top of a node, which has all jobs and nodes.
func ClusterPage(node string, r *nodev1.GetClusterResponse) (string, error) {
	return render("cluster", page{"./", node, redact.Message(r)})
}

type page struct {
	Root     string
	Name     string // of the job or node
	Response any
}

//go:embed pages.html
var pagesHTML string

var pages = template.Must(template.New("").Funcs(template.FuncMap{
	"number": report.Number[int64], "bytes": report.Bytes, "state": report.StateOf,
	"quote": report.Quote, "escape": url.PathEscape, "split": script.Split,

	"amount":  func(n float64) string { return report.Number(math.Round(n)) },
	"percent": func(share float64) string { return fmt.Sprintf("%.0f%%", 100*share) },
	"seconds": func(s float64) string { return report.Duration(time.Duration(s * float64(time.Second))) },
}).Parse(pagesHTML))

func render(name string, p page) (string, error) {
	var b strings.Builder
	if err := pages.ExecuteTemplate(&b, name, p); err != nil {
		return "", fmt.Errorf("write the page: %w", err)
	}
	return b.String(), nil
}
