package api

import (
	"bytes"
	"cmp"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"os"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
	"strconv"
	"strings"
	"time"

	"github.com/google/pprof/profile"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
)

const profilesPath = "/debug/pprof/"

// profiles serves Go's profiles as package net/http/pprof does. Importing that would add them to
// [http.DefaultServeMux], where a service that embeds a flow serves them to everyone. If the program has routes for
// profiles there, they take precedence. Tokens and passwords are masked in the command line.
func profiles() http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		own, pattern := http.DefaultServeMux.Handler(req)
		switch name := strings.TrimPrefix(req.URL.Path, profilesPath); {
		case name == "cmdline":
			write(w, http.StatusOK, plainText, strings.Join(redact.CommandLine(os.Args), "\x00"))
		case strings.Contains(pattern, profilesPath):
			own.ServeHTTP(w, req)
		case name == "":
			w.Header().Set("Content-Type", "text/html; charset=utf-8")
			_ = profileIndex.Execute(w, pprof.Profiles()) // fails only if the client has gone
		case name == "symbol":
			serveSymbols(w, req)
		case name == "profile":
			record(w, req, "30", pprof.StartCPUProfile, pprof.StopCPUProfile)
		case name == "trace":
			record(w, req, "1", trace.Start, trace.Stop)
		default:
			serveProfile(w, req, name)
		}
	}
}

var profileIndex = template.Must(template.New("").Parse(`<!DOCTYPE html>
<html lang="en"><title>Profiles</title><ul>
{{range .}}<li><a href="{{.Name}}?debug=1">{{.Name}}</a>: {{.Count}}
{{end}}<li><a href="goroutine?debug=2">stacks of all goroutines</a>
<li><a href="profile?seconds=30">CPU profile of 30 seconds</a>
<li><a href="trace?seconds=1">execution trace of 1 second</a>
<li><a href="cmdline">command line</a>
</ul></html>
`))

const binary = "application/octet-stream"

// parseSeconds answers the request unless it returns true.
func parseSeconds(w http.ResponseWriter, seconds string) (d time.Duration, ok bool) {
	d, err := time.ParseDuration(seconds + "s")
	if ok = err == nil && d > 0; !ok {
		writeError(w, http.StatusBadRequest, fmt.Errorf("seconds=%.20s: want a number above 0", seconds))
	}
	return d, ok
}

// record serves a CPU profile or a trace of the seconds that the request names.
func record(w http.ResponseWriter, req *http.Request, seconds string, start func(io.Writer) error, stop func()) {
	d, ok := parseSeconds(w, cmp.Or(req.FormValue("seconds"), seconds))
	if !ok {
		return
	}
	w.Header().Set("Content-Type", binary)
	if err := start(w); err != nil {
		writeError(w, http.StatusInternalServerError, err)
		return
	}
	env.Wait(req.Context(), d)
	stop()
}

// serveProfile serves one of [pprof.Profiles].
func serveProfile(w http.ResponseWriter, req *http.Request, name string) {
	p := pprof.Lookup(name)
	switch {
	case p == nil:
		http.NotFound(w, req)
		return
	case req.FormValue("seconds") != "":
		serveDifference(w, req, p)
		return
	}
	if gc, _ := strconv.Atoi(req.FormValue("gc")); gc > 0 && name == "heap" {
		runtime.GC()
	}
	debug, _ := strconv.Atoi(req.FormValue("debug"))
	w.Header().Set("Content-Type", binary)
	if debug != 0 {
		w.Header().Set("Content-Type", plainText)
	}
	_ = p.WriteTo(w, debug) // fails only if the client has gone
}

// serveDifference serves by how much a profile changes in the seconds that the request names.
func serveDifference(w http.ResponseWriter, req *http.Request, p *pprof.Profile) {
	d, ok := parseSeconds(w, req.FormValue("seconds"))
	if !ok {
		return
	}
	before, err := parseProfile(p)
	var after, difference *profile.Profile
	if err == nil {
		env.Wait(req.Context(), d)
		after, err = parseProfile(p)
	}
	if err == nil {
		before.Scale(-1)
		difference, err = profile.Merge([]*profile.Profile{before, after})
	}
	if err != nil {
		writeError(w, http.StatusInternalServerError, err)
		return
	}
	difference.TimeNanos, difference.DurationNanos = after.TimeNanos, after.TimeNanos-before.TimeNanos
	w.Header().Set("Content-Type", binary)
	_ = difference.Write(w) // fails only if the client has gone
}

func parseProfile(p *pprof.Profile) (*profile.Profile, error) {
	var b bytes.Buffer
	if err := p.WriteTo(&b, 0); err != nil {
		return nil, err
	}
	return profile.Parse(&b)
}

// serveSymbols names the functions at the addresses in the query, which plus signs separate.
func serveSymbols(w http.ResponseWriter, req *http.Request) {
	text := []byte("num_symbols: 1\n") // pprof only asks whether there are any
	for word := range strings.SplitSeq(req.URL.RawQuery, "+") {
		address, _ := strconv.ParseUint(word, 0, 64)
		if f := runtime.FuncForPC(uintptr(address)); f != nil {
			text = fmt.Appendf(text, "%#x %s\n", address, f.Name())
		}
	}
	write(w, http.StatusOK, plainText, string(text))
}
