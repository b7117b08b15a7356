package connect

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

func listenerOf(o *connector.Options) http.Listener {
	o.Required("address", "localhost:8090")
	l := connectionOf[http.Listener](o)
	if d, ok := o.Duration("remember"); ok && d == 0 { // in Go, zero selects the default
		l.Remember = -1
	}
	return l
}

// senderOf returns the sender whose protocol a source follows, and whether the table names one.
func senderOf(o *connector.Options) (http.Sender, bool) {
	switch o.OneOf("sender", "stripe", "slack", "meta", "microsoft_graph", "cloudevents") {
	case "stripe":
		return http.Stripe(), true
	case "slack":
		return http.Slack(), true
	case "meta":
		o.Required("verify_token", "env:NAME")
		return http.Meta(o.Secret("verify_token")), true
	case "microsoft_graph":
		return http.MicrosoftGraph(), true
	case "cloudevents":
		return http.CloudEvents(o.Required("origin", "eventgrid.azure.net")), true
	}
	return http.Sender{}, false
}

// postOptions returns the options of a sink, except for its endpoint's.
func postOptions(g *dataflow.Graph, t *connector.Table) (opts []http.PostOption) {
	o := t.Options
	switch rows, lines := o.Count("batch"), o.Count("batch_lines"); {
	case rows > 0 && lines > 0:
		o.Fail("batch_lines", "a request has an array or lines; remove this option or batch")
	case rows > 0:
		opts = append(opts, http.Batch(rows))
	case lines > 0:
		opts = append(opts, http.BatchLines(lines))
	}
	if n := o.Count("concurrency"); n > 0 {
		opts = append(opts, http.Concurrency(n))
	}
	if n := o.Count("rate_limit"); n > 0 {
		period, _ := o.Duration("rate_period")
		opts = append(opts, http.RateLimit(n, cmp.Or(period, time.Second)))
	}
	if statuses := statusesOf(o, "accept_on"); statuses != nil {
		opts = append(opts, http.AcceptOn(statuses...))
	}
	if statuses := statusesOf(o, "refuse_on"); statuses != nil {
		opts = append(opts, http.RefuseOn(statuses...))
	}
	if dir := literal(o, "dead_letters"); dir != "" {
		opts = append(opts, http.DeadLetters(dir))
	}
	if o.Bool("allow_repeats", false) {
		opts = append(opts, http.AllowRepeats())
	}
	if writesEarly(g, t, "at_once") {
		opts = append(opts, http.AtOnce())
	}
	return append(opts, headersOf(o)...)
}

func statusesOf(o *connector.Options, name string) (statuses []int) {
	for _, text := range listOf(o.Text(name)) {
		status, _ := strconv.Atoi(text)
		if status < 300 || status > 599 {
			o.Fail(name, "%q is no status from 300 to 599; write a list such as '404, 410'", text)
		}
		statuses = append(statuses, status)
	}
	return statuses
}

// headersOf returns a header for each option such as header."X-Tenant".
func headersOf(o *connector.Options) (opts []http.PostOption) {
	o.Lookup("header.NAME") // for the list of known options
	for _, x := range o.List {
		name, isHeader := strings.CutPrefix(x.Name, "header.")
		if isHeader && isPlace(x.Value) {
			o.Fail(x.Name, "a header is sent as it is written; for a secret, use the options token and token_header")
		} else if isHeader {
			opts = append(opts, http.Header(name, o.Text(x.Name)))
		}
	}
	return opts
}
