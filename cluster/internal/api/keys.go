package api

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// withEscapedKeys escapes the key in the path of a lookup before it calls h. An [http.ServeMux] would redirect a path
// with empty or dot segments to its clean form, which has another key.
func withEscapedKeys(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if route, key, ok := cutKey(rawPath(req.URL)); ok {
			escaped := route + "/" + escape(key)
			req = req.Clone(req.Context())
			req.URL.Path, req.URL.RawPath = unescape(escaped), escaped
		}
		h.ServeHTTP(w, req)
	})
}

// cutKey splits the raw path of a lookup after the table's name. The route is clean and escaped, and the key is
// unescaped. It reports false for other paths.
func cutKey(path string) (route, key string, ok bool) {
	var names []string
	for !isTableRoute(names) {
		var segment string
		if segment, path, ok = strings.Cut(path, "/"); !ok {
			return "", "", false
		}
		switch segment {
		case "", ".":
		case "..":
			names = names[:max(0, len(names)-1)]
		default:
			names = append(names, escape(unescape(segment)))
		}
	}
	return "/" + strings.Join(names, "/"), unescape(path), true
}

// isTableRoute reports whether the segments of a path are tables/NAME or watch/NAME, or the same below
// jobs/JOB.
func isTableRoute(names []string) bool {
	if len(names) == 4 && names[0] == "jobs" {
		names = names[2:]
	}
	return len(names) == 2 && (names[0] == "tables" || names[0] == "watch")
}

// rawPath returns a path as the client has sent it. [url.URL.EscapedPath] turns each %2F into a slash if the client has
// left another character unescaped, such as a quotation mark.
func rawPath(u *url.URL) string {
	if u.RawPath != "" && unescape(u.RawPath) == u.Path {
		return u.RawPath
	}
	return u.EscapedPath()
}

// escape escapes a segment of a path so that cleaning does not change it.
func escape(segment string) string { return strings.ReplaceAll(url.PathEscape(segment), ".", "%2E") }

// unescape decodes whole segments of a path that the server has accepted.
func unescape(path string) string {
	plain, _ := url.PathUnescape(path) // the server refuses invalid escapes
	return plain
}

var errOneKey = errors.New("a lookup needs one key; ask for /tables/NAME/KEY or /tables/NAME?key=KEY, " +
	"or for /watch/NAME?once to list a table")

// targetOf returns the job, the table and the key that a URL names. The key is the rest of the path, or the parameter
// key if the path ends with the table. It may be nil.
func targetOf(req *http.Request) (*nodev1.WatchTableRequest, error) {
	q := &nodev1.WatchTableRequest{Name: req.PathValue("name"), Table: req.PathValue("table")}
	query, err := url.ParseQuery(req.URL.RawQuery)
	switch key, keys := req.PathValue("key"), query["key"]; {
	case key != "":
		q.Key = &key
	case err != nil:
		return nil, fmt.Errorf("%w; percent-encode the key", err)
	case len(keys) > 1:
		return nil, errors.New("the URL has several keys; make a request for each")
	case len(keys) == 1:
		q.Key = &keys[0]
	case strings.HasSuffix(rawPath(req.URL), "/"):
		q.Key = &key
	}
	if !utf8.ValidString(q.Name) || !utf8.ValidString(q.Table) || !utf8.ValidString(q.GetKey()) {
		return nil, errors.New("the URL is not UTF-8")
	}
	return q, nil
}
