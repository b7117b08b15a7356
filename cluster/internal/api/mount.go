package api

import (
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
)

// Mounted returns a handler that serves h below any path of a service. It removes the pattern of the [http.ServeMux]
// that has called it from the path, unless [http.StripPrefix] has done so.
func Mounted(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		asked, rest := req.URL, rawPath(req.URL)
		if u, err := url.ParseRequestURI(req.RequestURI); err == nil {
			asked = u
		}
		whole := rawPath(asked)
		removed := segments(strings.TrimSuffix(strings.TrimSuffix(whole, rest), "/"))
		parts, mount := segments(rest), mountOf(req.Pattern)
		isStripped := len(removed) >= len(mount) && begins(removed[len(removed)-len(mount):], mount)
		if !isStripped && begins(parts, mount) {
			parts = parts[len(mount):]
		}
		rest = "/" + strings.Join(parts, "/")
		if (rest == "/" || rest+"/" == profilesPath) && !strings.HasSuffix(whole, "/") {
			// The addresses in these pages are relative to a directory. A ServeMux would redirect without the mount.
			w.Header().Set("Location", "./"+path.Base(whole)+"/")
			w.WriteHeader(http.StatusTemporaryRedirect)
			return
		}

		local := req.Clone(req.Context())
		local.URL.Path, local.URL.RawPath = unescape(rest), rest
		h.ServeHTTP(w, local)
	})
}

// segments splits a path at its slashes, of which the first is optional.
func segments(path string) []string {
	if path == "" {
		return nil
	}
	return strings.Split(strings.TrimPrefix(path, "/"), "/")
}

// mountOf returns the segments of a pattern for a subtree, and nil for any other pattern.
func mountOf(pattern string) []string {
	_, path, _ := strings.Cut(pattern, "/") // a method and a host may stand before it
	all := strings.Split(path, "/")
	if last := all[len(all)-1]; last != "" && !strings.HasSuffix(last, "...}") {
		return nil
	}
	return all[:len(all)-1]
}

// begins reports whether the segments of a path begin with a pattern.
func begins(path, pattern []string) bool {
	return len(path) >= len(pattern) && slices.EqualFunc(path[:len(pattern)], pattern, func(got, want string) bool {
		return got == want || unescape(got) == want || strings.HasPrefix(want, "{")
	})
}
