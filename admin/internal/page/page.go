// Package page serves the web page of a job, whose files are part of the binary.
//
// The page is plain ES modules and needs no build step. It reads the HTTP API through relative
// URLs, so it works behind a path prefix. main.js wires the modules together, and each view turns
// the status into elements. Only dom.js creates elements, and it never parses markup.
package page

import (
	"embed"
	"io/fs"
	"net/http"
	"path"
)

//go:embed index.html assets
var files embed.FS

// policy allows the page's own files and API, and nothing else. With Trusted Types and no policy for
// them, the browser refuses every assignment of markup.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// Register adds a route for each file. Other paths stay unknown to mux.
func Register(mux *http.ServeMux) {
	mux.Handle("GET /{$}", file("index.html"))
	assets, _ := fs.Glob(files, "assets/*") // the pattern is valid
	for _, name := range assets {
		mux.Handle("GET /"+name, file(name))
	}
}

// file is the name of an embedded file.
type file string

// ServeHTTP implements http.Handler.
func (f file) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	text, err := files.ReadFile(string(f))
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	h := w.Header()
	h.Set("Content-Type", contentType(string(f)))
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-cache") // the next instance at this address may be another release
	_, _ = w.Write(text)               // the client has gone
}

// contentType does not use package mime, whose answers depend on the files of the host.
func contentType(name string) string {
	switch path.Ext(name) {
	case ".html":
		return "text/html; charset=utf-8"
	case ".css":
		return "text/css; charset=utf-8"
	case ".svg":
		return "image/svg+xml"
	}
	return "text/javascript; charset=utf-8"
}
