package certs

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"
)

// ServerConfig returns the TLS configuration of a server with the given PEM files. A handshake
// reloads the files if either has changed. While they are not a valid pair, as in the middle of a
// rotation, the server keeps the previous certificate and logs one warning per change.
func ServerConfig(certFile, keyFile string, logger *slog.Logger) (*tls.Config, error) {
	r := &reloader{certFile: certFile, keyFile: keyFile, logger: logger}
	files := r.stat()
	cert, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		return nil, fmt.Errorf("load %s and %s: %w", certFile, keyFile, err)
	}
	r.current.Store(&loaded{&cert, files})
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: r.certificate}, nil
}

type reloader struct {
	certFile, keyFile string
	logger            *slog.Logger
	current           atomic.Pointer[loaded]
}

// loaded is the last valid certificate, and the state of the files before the last attempt to load.
type loaded struct {
	cert  *tls.Certificate
	files [2]os.FileInfo
}

func (r *reloader) certificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	last, files := r.current.Load(), r.stat()
	if unchanged(last.files[0], files[0]) && unchanged(last.files[1], files[1]) {
		return last.cert, nil
	}
	next := &loaded{last.cert, files}
	cert, err := tls.LoadX509KeyPair(r.certFile, r.keyFile)
	if err == nil {
		next.cert = &cert
	}
	switch {
	case !r.current.CompareAndSwap(last, next): // a concurrent handshake has logged the change
	case err != nil:
		r.logger.Warn("cannot reload the TLS certificate; keeping the previous one", "cert", r.certFile, "key", r.keyFile, "error", err)
	default:
		r.logger.Info("reloaded the TLS certificate", "cert", r.certFile)
	}
	return next.cert, nil
}

// stat returns nil for a file that cannot be inspected. Loading that file reports the reason.
func (r *reloader) stat() (files [2]os.FileInfo) {
	files[0], _ = os.Stat(r.certFile)
	files[1], _ = os.Stat(r.keyFile)
	return files
}

func unchanged(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size() && a.Mode() == b.Mode()
}
