package console

import (
	"compress/gzip"
	"embed"
	"net/http"
	"path"
	"strings"
)

var (
	//go:embed dist
	dist embed.FS
	//go:embed dist/sources.sha256
	sourcesHash string
)

// mediaTypes does not depend on the machine, as package mime does.
var mediaTypes = map[string]string{
	".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8", ".svg": "image/svg+xml",
	".txt": "text/plain; charset=utf-8",
}

// ServeFile serves the file of the application that the last element of the path names. Pages expect the files in the
// directory "console" of the server. Their names stay from build to build, so browsers must validate their copies.
func ServeFile(w http.ResponseWriter, req *http.Request) {
	name := path.Base(req.URL.Path)
	content, err := dist.ReadFile("dist/" + name)
	mediaType := mediaTypes[path.Ext(name)]
	if err != nil || mediaType == "" {
		http.NotFound(w, req)
		return
	}

	h, tag := w.Header(), `W/"`+strings.TrimSpace(sourcesHash)+`"`
	h.Set("ETag", tag)
	h.Set("Cache-Control", "no-cache")
	h.Set("Vary", "Accept-Encoding")
	if strings.Contains(req.Header.Get("If-None-Match"), tag) {
		w.WriteHeader(http.StatusNotModified)
		return
	}

	// Writes fail only if the client has gone.
	h.Set("Content-Type", mediaType)
	if !acceptsGzip(req) {
		_, _ = w.Write(content)
		return
	}
	h.Set("Content-Encoding", "gzip")
	z := gzip.NewWriter(w)
	_, _ = z.Write(content)
	_ = z.Close()
}

func acceptsGzip(req *http.Request) bool {
	for coding := range strings.SplitSeq(req.Header.Get("Accept-Encoding"), ",") {
		name, weight, hasWeight := strings.Cut(strings.ReplaceAll(coding, " ", ""), ";q=")
		if name == "gzip" {
			return !hasWeight || strings.Trim(weight, "0.") != ""
		}
	}
	return false
}
