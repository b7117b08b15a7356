package imports

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/connect"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/sql"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

// outcome returns the expansion of a script, or "error: " and the error of expanding or building it.
func outcome(t *testing.T, script string) string {
	text, err := build(t, script)
	if err != nil {
		return "error: " + err.Error()
	}
	return text
}

// build expands and builds a script.
func build(t *testing.T, script string) (expansion string, err error) {
	inferences := connector.Inferences{}
	text, err := Expand(t.Context(), "job.sql", script, inferences)
	if err == nil {
		_, err = dataflow.Define("sql", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			sql.Run(g, "job.sql", text, connect.WithInferences(connect.All(io.Discard), inferences))
		}).Build(&struct{}{})
	}
	return text, err
}

// expect checks that an outcome has a text. Want begins with "error: " if the outcome should.
func expect(t *testing.T, input, got, want string) {
	t.Helper()
	want, isError := strings.CutPrefix(want, "error: ")
	if !strings.Contains(got, want) || isError != strings.HasPrefix(got, "error: ") {
		t.Errorf("%s\nwant %q in\n%.3000s", input, want, got)
	}
}

func TestInference(t *testing.T) {
	for _, c := range []struct{ content, options, want string }{
		{"Zip,id,tel,nil\n12,99999999999999999999,+46,\n01,1,1,\n", "", "(zip text, id numeric, tel text, nil text)"},
		{"a,b,c,d\n12E3,1.5e3,1_0,0x1\n", "", "(a text, b numeric, c text, d text)"},
		{"a;b\n1,5;2,5\n3,5;4\n", "", "(a numeric, b numeric)"},
		{"\ufeffSales,,\r\n\r\na,Net sum,A\r\n1,\"x\ny\",true\r\n", "", `(a bigint, "Net sum" text, "A" boolean)`},
		{"a,b,c\n01/02/2026,2026-02-30,1.2.2026\n", "", "(a date, b text, c date)"},
		{"a,b\n9,NA\nn/a,EU\n", "", "(a bigint, b text)"},
		{"a\n01/02/2026\nNA\n", ", date_order = 'dmy', null = 'NA'", "(a date)"},
		{"a,b\n2026-03-01,2026-03-01 10:00\n2026-03-01 10:00,2026-03-01 10:00Z\n", "", "(a timestamp, b text)"},
		{"a\nx;y\nz\n", "", "(a text)"},
		{"a,b\n", "", "(a text, b text)"},
		{"1,x\n", ", header = false", "(column1 bigint, column2 text)"},
		{"1,x\n", "", "error: header = false"},
		{"a,a\n1,2\n", "", `error: has "a" twice`},
		{"", "", "error: job.sql:1:1: find the columns of t: the files are empty"},
		{"\xe4\n1\n", "", "error: encoding"},
		{"\xe4\n1\n", ", encoding = 'windows-1252'", `("ä" bigint)`},
		{`{"a":1,"b":"1"}` + "\n" + `{"a":1.5,"c":[1]}`, ", format = 'json'", "(a numeric, b text, c jsonb)"},
	} {
		path := filepath.Join(t.TempDir(), "t.csv")
		if err := os.WriteFile(path, []byte(c.content), 0o666); err != nil {
			t.Fatal(err)
		}
		script := fmt.Sprintf("CREATE TABLE t () WITH (connector = 'file', path = '%s'%s); TABLE t", path, c.options)
		expect(t, c.content, outcome(t, script), c.want)
	}
}

func TestInferenceInBucket(t *testing.T) {
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, ".csv"):
			w.Header().Set("ETag", `"a"`)
			http.ServeContent(w, r, "", time.Unix(1, 0), strings.NewReader("a\n1\n"))
		case strings.HasPrefix("in/", r.FormValue("prefix")):
			fmt.Fprint(w, `<ListBucketResult><Contents><Key>in/t.csv</Key><Size>4</Size><ETag>"a"</ETag></Contents>`+
				"</ListBucketResult>")
		default:
			fmt.Fprint(w, "<ListBucketResult/>")
		}
	}))
	defer store.Close()
	t.Setenv("KEY", "key")
	script := fmt.Sprintf(`CREATE TABLE t () WITH (connector = 'objects', path = 's3://bucket/in/*.csv', follow = true,
		endpoint = '%s', region = 'here', access_key = 'user', secret_key = 'env:KEY'); TABLE t`, store.URL)
	expect(t, script, outcome(t, script), "(a bigint)")
}

func TestPaths(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("it's.csv", []byte("a\nx\n"), 0o666); err != nil {
		t.Fatal(err)
	}
	for script, want := range map[string]string{
		"SET state = 'unbounded'; SELECT it.a FROM'it''s.csv', '*.csv'b": "file.files (a text)",
		"SELECT a IS DISTINCT FROM 'b.csv' FROM 'it''s.csv'":             "DISTINCT FROM 'b.csv'",
		"SELECT (SELECT max(a) FROM 'it''s.csv'),\n nothing":             "error: job.sql:2:2:",
		"SELECT * FROM 'missing.csv'":                                    "error: missing.csv",

		"CREATE TABLE t (PRIMARY KEY (a)) WITH (connector = 'file', path = '*.csv'); TABLE t": "(a text,PRIMARY",
	} {
		expect(t, script, outcome(t, script), want)
	}
}

func TestWithQuery(t *testing.T) {
	const script = `CREATE TABLE bids (n int) WITH (connector = 'kafka', group = 'job', brokers = 'k:9092');
CREATE TABLE hooks (n int) WITH (connector = 'http');
CREATE TABLE target (n int) WITH (connector = 'file', path = 'out.csv'); INSERT INTO target TABLE bids;
CREATE MATERIALIZED VIEW best (most) WITH (key = 'most') AS SELECT max(n) FROM bids WITH NO DATA;
TABLE hooks -- no semicolon`
	for query, want := range map[string]string{
		"SELECT most FROM best":         "(connector = 'kafka', brokers = 'k:9092'\n",
		"SELECT\n nothing FROM best":    "error: query:2:2:",
		"TABLE hooks":                   "error: job.sql:2:1: a query cannot read hooks: it would take input",
		"TABLE target":                  "error: the script writes target",
		"INSERT INTO target VALUES (1)": "error: only prints",

		"CREATE TABLE own (n int) WITH (connector = 'rabbitmq'); TABLE own": "error: query:1:1: a query cannot read own",
	} {
		text, err := WithQuery("job.sql", script, query)
		got := fmt.Sprint("error: ", err)
		if err == nil {
			got = outcome(t, text)
		}
		expect(t, query, got, want)
		if strings.Contains(text, "target") || strings.Contains(text, "MATERIALIZED") {
			t.Errorf("%s: an output is left:\n%s", query, text)
		}
	}
}
