// Package page serves the web page of a job, whose files are part of the binary.
//
// The page is plain ES modules and needs no build step. It reads the HTTP API through relative
// URLs, so it works behind a path prefix. main.js wires the modules together, and each view turns
// the status into elements. Only dom.js creates elements, and it never parses markup. boot.js
// reloads the page if one of its files did not arrive.
package page

import (
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"strings"
)

var (
	//go:embed assets
	files embed.FS
	//go:embed index.html
	index string
	//go:embed boot.js
	boot string
)

// bootElement is the element of index.html that gets the text of boot.js.
const bootElement = "<script></script>"

// policyFormat allows the page's own files, its API and the script with the given digest, and
// nothing else. With Trusted Types and no policy for them, the browser refuses every assignment of
// markup.
const policyFormat = "default-src 'none'; script-src 'self' 'sha256-%s'; style-src 'self'; img-src 'self'; " +
	"connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// Register adds a route for each file. Other paths stay unknown to mux. boot.js is inlined into
// index.html, and the Content-Security-Policy allows it by its digest.
func Register(mux *http.ServeMux) {
	script := strings.ReplaceAll(boot, "\r\n", "\n") // as the browser does before it computes the digest
	digest := sha256.Sum256([]byte(script))
	policy := fmt.Sprintf(policyFormat, base64.StdEncoding.EncodeToString(digest[:]))
	mux.Handle("GET /{$}", file{
		"index.html", policy, []byte(strings.Replace(index, bootElement, "<script>"+script+"</script>", 1)),
	})
	assets, _ := fs.Glob(files, "assets/*") // the pattern is valid
	for _, name := range assets {
		text, _ := files.ReadFile(name) // the file is embedded
		mux.Handle("GET /"+name, file{name, policy, text})
	}
}

// file is a file of the page, with its Content-Security-Policy.
type file struct {
	name, policy string
	text         []byte
}

// ServeHTTP implements http.Handler.
func (f file) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	h := w.Header()
	h.Set("Content-Type", contentType(f.name))
	h.Set("Content-Security-Policy", f.policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-cache") // the next instance at this address may be another release
	_, _ = w.Write(f.text)             // fails only if the client has gone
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
