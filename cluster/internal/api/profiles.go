package api

import (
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

// record serves what the runtime records in the seconds that the request names.
func record(w http.ResponseWriter, req *http.Request, seconds string, start func(io.Writer) error, stop func()) {
	seconds = cmp.Or(req.FormValue("seconds"), seconds)
	d, err := time.ParseDuration(seconds + "s")
	if err != nil || d <= 0 {
		writeError(w, http.StatusBadRequest, fmt.Errorf("seconds=%.20s: want a number above 0", seconds))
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
		writeError(w, http.StatusBadRequest, fmt.Errorf("profile %s has no seconds; compare two of them with "+
			"go tool pprof -base, or import net/http/pprof in the program", name))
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
