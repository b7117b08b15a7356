package http

import (
	"cmp"
	"encoding/binary"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Target is the method and the URL of a record's request, relative to the URL of the [Endpoint]. No target leads to
// another host, or out of that URL's path.
type Target struct {
	// Method is POST, PUT, PATCH or DELETE. The default is POST. DELETE sends no body.
	Method string
	// Path has the segments to append. They are escaped, so a slash stays within its segment. A record with a segment
	// that is empty, "." or ".." is refused.
	Path []string
	// Query is appended to the query of the endpoint.
	Query url.Values
}

// Route sets the method and the URL of each record. With [Batch], a request has consecutive records of one target.
func Route[T any](to func(T) Target) PostOption {
	if to == nil {
		return routeOption(nil)
	}
	return routeOption(to)
}

//go:noinline
func routeOption(to any) PostOption {
	return postOption(func(p *poster) { p.route, p.layout.IsRouted = to, true })
}

// A target is an encoded [Target], such as "PUT /a%2Fb?x=1". The empty one is POST to the endpoint.
type target string

//go:noinline
func (t Target) encode() target {
	text := url.PathEscape(cmp.Or(t.Method, http.MethodPost)) + " "
	for _, segment := range t.Path {
		text += "/" + url.PathEscape(segment)
	}
	if query := t.Query.Encode(); query != "" {
		text += "?" + query
	}
	return target(text)
}

func (t target) parts() (method, path, query string) {
	method, rest, _ := strings.Cut(string(t), " ")
	path, query, _ = strings.Cut(rest, "?")
	return cmp.Or(method, http.MethodPost), path, query
}

func (t target) method() string {
	method, _, _ := t.parts()
	return method
}

func (t target) check() error {
	method, path, _ := t.parts()
	if !slices.Contains([]string{http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}, method) {
		return operator.Errorf("option Route: method %q; want POST, PUT, PATCH or DELETE", operator.Private(method))
	}
	for _, segment := range strings.Split(path, "/")[1:] {
		if segment == "" || segment == "." || segment == ".." {
			return errors.New(`option Route: a segment of the path is empty, "." or "..", which names another resource`)
		}
	}
	return nil
}

// apply appends the target to the URL of an endpoint.
func (t target) apply(u *url.URL) {
	_, path, query := t.parts()
	if path != "" {
		u.RawPath = strings.TrimSuffix(u.EscapedPath(), "/") + path
		u.Path, _ = url.PathUnescape(u.RawPath) // both parts are escaped
	}
	if query != "" {
		u.RawQuery = strings.TrimPrefix(u.RawQuery+"&"+query, "&")
	}
}

// appendTarget appends a target after its length. A record with a wrong one is refused before its checkpoint, so that a
// new version of the flow can fix it, unless there are dead letters for it.
//
//go:noinline
func (p *poster) appendTarget(dst []byte, to Target) ([]byte, error) {
	t := to.encode()
	if err := t.check(); err != nil && p.keep == nil {
		return dst, err
	}
	return append(binary.AppendUvarint(dst, uint64(len(t))), t...), nil
}

// cutTarget undoes appendTarget.
func cutTarget(record []byte) (t target, rest []byte) {
	size, n := binary.Uvarint(record)
	return target(record[n:][:size]), record[n:][size:]
}
