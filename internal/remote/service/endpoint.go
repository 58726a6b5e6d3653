package service

import (
	"errors"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/internal/remote/secret"
)

// DefaultTimeout limits a call to an Endpoint without a Timeout.
const DefaultTimeout = 10 * time.Second

// Endpoint tells how to reach a service.
type Endpoint struct {
	// URL is an http or https URL. With a Socket, it gives only the scheme, the Host header and the
	// path, and may be empty.
	URL string
	// Socket is the file of a Unix socket.
	Socket string
	// Timeout limits a whole call, from connecting to the last byte of the reply.
	Timeout time.Duration
	// Headers has values by header name, and HeaderFiles has files that contain the values.
	Headers, HeaderFiles map[string]string
	TLS                  TLS
	// Network is nil except in Weir's own tests.
	Network tcp.Network

	// files caches the header and TLS files. It is nil except in the result of Watched.
	files *files
}

// files are the files that an Endpoint names.
type files struct {
	headers map[string]*secret.File[string]
	tls     secret.ClientTLS
}

// Watched returns a copy of e that remembers the last good content of its header and TLS files, and
// uses that while a file is missing or invalid. All copies of the result share that memory.
func (e Endpoint) Watched() Endpoint {
	if e.files == nil {
		e.files = &files{headers: map[string]*secret.File[string]{}, tls: e.TLS.files()}
		for name, path := range e.HeaderFiles {
			e.files.headers[name] = headerFile(name, path)
		}
	}
	return e
}

// TLS has the settings for an https URL. The files are PEM, and are read for each new connection.
type TLS struct {
	// CAFile replaces the system's certificate authorities.
	CAFile string
	// CertFile and KeyFile are the client certificate.
	CertFile, KeyFile string
	// ServerName is expected in the service's certificate. The default is the host of the URL.
	ServerName string
}

func (t TLS) files() secret.ClientTLS {
	return secret.NewClientTLS("tls", t.CAFile, t.CertFile, t.KeyFile, nil)
}

// String returns the address without user info, path, query and headers, which may be secret.
func (e Endpoint) String() string {
	u, err := e.target()
	switch {
	case err != nil:
		return "an invalid URL"
	case e.URL == "":
		return "unix:" + e.Socket
	}
	text := u.Scheme + "://" + u.Host
	if e.Socket != "" {
		text += " on unix:" + e.Socket
	}
	return text
}

// target returns the URL of the requests. HTTP needs one even if e has only a socket.
func (e Endpoint) target() (*url.URL, error) {
	if e.URL == "" && e.Socket != "" {
		return ParseURL("http://localhost/")
	}
	return ParseURL(e.URL)
}

// ParseURL parses the URL of an Endpoint. Its errors do not quote the text, which may hold a secret.
func ParseURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil:
		return nil, errors.New("is not a valid URL, expected one such as http://127.0.0.1:8080/totals, " +
			"with special characters percent-encoded")
	case u.Scheme != "http" && u.Scheme != "https":
		return nil, errors.New("must start with http:// or https://")
	case u.Hostname() == "":
		return nil, errors.New("has no host, expected a URL such as http://127.0.0.1:8080/totals")
	case strings.Contains(u.EscapedPath(), "@"):
		// If a password has an unescaped slash, as in http://user:12/34@host, the parser takes the
		// text before the slash for host and port, and the rest for the path. Messages would then
		// print a part of the password.
		return nil, errors.New("has an @ after a slash; write a slash in a password as %2F, and an @ in a path as %40")
	case u.Fragment != "":
		return nil, errors.New("has a #, which must be written as %23")
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return nil, errors.New("has an invalid port, expected 1 to 65535")
	}
	return u, nil
}
