// Package otlptest is a trace collector for tests. It decodes requests with OpenTelemetry's own
// Protobuf definitions.
package otlptest

import (
	"compress/gzip"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	collector "go.opentelemetry.io/proto/slim/otlp/collector/trace/v1"
	common "go.opentelemetry.io/proto/slim/otlp/common/v1"
	trace "go.opentelemetry.io/proto/slim/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// Span is a received span with the resource and the headers of its request.
type Span struct {
	*trace.Span
	Resource map[string]any
	Header   http.Header
}

// Collector keeps the spans that it receives.
type Collector struct {
	// URL is the base URL, without /v1/traces.
	URL   string
	mu    sync.Mutex
	spans []Span
}

// Start starts a collector that ends with the test. An invalid request fails the test.
func Start(t testing.TB) *Collector {
	c := new(Collector)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if err := c.receive(r); err != nil && !errors.Is(err, io.ErrUnexpectedEOF) { // the sender may be killed
			t.Errorf("the collector got an invalid request: %v", err)
		}
	}))
	t.Cleanup(server.Close)
	c.URL = server.URL
	return c
}

// receive checks that r is an OTLP export of traces in Protobuf, and stores its spans.
func (c *Collector) receive(r *http.Request) (err error) {
	if r.Method != http.MethodPost || r.URL.Path != "/v1/traces" ||
		r.Header.Get("Content-Type") != "application/x-protobuf" {
		return errors.New("wrong method, path or content type")
	}
	from := r.Body
	if r.Header.Get("Content-Encoding") == "gzip" {
		if from, err = gzip.NewReader(from); err != nil {
			return err
		}
	}
	body, err := io.ReadAll(from)
	if err != nil {
		return err
	}
	// Protobuf ignores a field with a wrong number. Decoding the body with and without such fields
	// reveals it.
	var request, known collector.ExportTraceServiceRequest
	if err := errors.Join(proto.Unmarshal(body, &request),
		proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(body, &known)); err != nil {
		return err
	}
	if !proto.Equal(&request, &known) {
		return errors.New("it has unknown fields")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, resource := range request.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			for _, s := range scope.Spans {
				c.spans = append(c.spans, Span{s, Values(resource.Resource.Attributes), r.Header})
			}
		}
	}
	return nil
}

// Named returns the spans of one name that have arrived so far.
func (c *Collector) Named(name string) []Span {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.spans), func(s Span) bool { return s.Name != name })
}

// Values returns attributes by key. A value is a string or an int64.
func Values(attributes []*common.KeyValue) map[string]any {
	values := map[string]any{}
	for _, a := range attributes {
		values[a.Key] = a.Value.GetStringValue()
		if n, ok := a.Value.Value.(*common.AnyValue_IntValue); ok {
			values[a.Key] = n.IntValue
		}
	}
	return values
}
