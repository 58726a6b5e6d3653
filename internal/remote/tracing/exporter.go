package tracing

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
)

// maxResponseBytes bounds what is read of a collector's response, and its headers.
const maxResponseBytes = 64 << 10

// exporter makes the requests to a collector. One goroutine uses it.
type exporter struct {
	opts Options
	// transport is used without an http.Client, so that no redirect is followed. A redirect could send
	// secret headers to another server.
	transport http.RoundTripper
	close     func()
	// zip is nil until the first compressed request.
	zip *gzip.Writer
}

func newExporter(o Options) *exporter {
	t := o.TLSFiles.Transport(&http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: o.TLS, TLSHandshakeTimeout: o.Timeout, MaxConnsPerHost: 1,
		MaxResponseHeaderBytes: maxResponseBytes, DisableCompression: true,
	})
	return &exporter{opts: o, transport: t, close: t.CloseIdleConnections}
}

// export sends spans, and returns how many the collector has accepted. Its errors do not quote the
// response, which may repeat a secret header.
func (e *exporter) export(ctx context.Context, spans []*Span) (accepted int, err error) {
	ctx, cancel := context.WithTimeout(ctx, e.opts.Timeout)
	defer cancel()
	req, err := e.request(ctx, encodeRequest(e.opts.Resource, spans))
	if err != nil {
		return 0, err
	}
	resp, err := e.transport.RoundTrip(req)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", e.opts.URL, err)
	}
	defer resp.Body.Close()
	// A read error is ignored: the status code tells success, and the body only counts rejected spans.
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	if resp.StatusCode/100 != 2 {
		return 0, fmt.Errorf("%s answered with status %d", e.opts.URL, resp.StatusCode)
	}
	if rejected := int(min(rejectedSpans(body), uint64(len(spans)))); rejected > 0 {
		return len(spans) - rejected, fmt.Errorf("%s rejected %d of %d spans", e.opts.URL, rejected, len(spans))
	}
	return len(spans), nil
}

// request returns the POST for an encoded body, compressed if the options say so. The headers in
// HeaderFile override the fixed ones of the same name.
func (e *exporter) request(ctx context.Context, body []byte) (*http.Request, error) {
	header := http.Header{"User-Agent": {"weir"}}
	maps.Copy(header, e.opts.Header)
	// Parsing cannot fail here, because HeaderFile returns the last content of the file that was valid.
	rotated, _ := ParseHeaders(e.opts.HeaderFile.Or(""))
	maps.Copy(header, rotated)
	header.Set("Content-Type", "application/x-protobuf")
	if e.opts.Gzip {
		var zipped bytes.Buffer
		if e.zip == nil {
			e.zip = gzip.NewWriter(nil)
		}
		e.zip.Reset(&zipped)
		_, err := e.zip.Write(body)
		if err := errors.Join(err, e.zip.Close()); err != nil {
			return nil, err
		}
		body = zipped.Bytes()
		header.Set("Content-Encoding", "gzip")
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, e.opts.URL, bytes.NewReader(body))
	if err == nil {
		req.Header = header
	}
	return req, err
}
