package tracing

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	collector "go.opentelemetry.io/proto/slim/otlp/collector/trace/v1"
	trace "go.opentelemetry.io/proto/slim/otlp/trace/v1"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"github.com/weirstream/weir/tests/otlptest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const sampledParent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"

// exportNow sends spans with the settings of the environment.
func exportNow(t *testing.T, o Options, spans ...*Span) (int, error) {
	t.Helper()
	if err := o.ReadEnvironment(); err != nil {
		t.Fatal(err)
	}
	e := newExporter(o)
	defer e.close()
	return e.export(t.Context(), spans)
}

func TestTheOfficialDefinitionsReadARequest(t *testing.T) {
	c := otlptest.Start(t)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", c.URL+"/")
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "ignored=1")
	t.Setenv("OTEL_EXPORTER_OTLP_TRACES_HEADERS", "authorization=Basic%20a+b==, tenant=environment")
	t.Setenv("OTEL_EXPORTER_OTLP_COMPRESSION", "GZip")
	t.Setenv("OTEL_SERVICE_NAME", "totals")
	t.Setenv("OTEL_RESOURCE_ATTRIBUTES", "service.version=,zone=a%ff")
	root := NewTrace("root")
	child := root.Child("child")
	child.Client, child.Start, child.End, child.Error = true, time.Unix(1, 2), time.Unix(3, 4), "failed"
	child.Attributes = []Attribute{{Key: "text", Text: "é"}, {Key: "negative", Number: -1}, {Key: "zero"}}
	o := Options{
		Header:   http.Header{"Tenant": {"file"}},
		Resource: []Attribute{{Key: "service.name", Text: "weir"}, {Key: "weir.job", Text: "j"}},
	}
	if n, err := exportNow(t, o, root, child); n != 2 || err != nil {
		t.Fatalf("%d spans were accepted: %v", n, err)
	}
	parent, got := c.Named("root")[0], c.Named("child")[0]
	if len(parent.ParentSpanId) > 0 || parent.Kind != trace.Span_SPAN_KIND_INTERNAL || parent.Status != nil ||
		!bytes.Equal(parent.SpanId, root.ID[:]) {
		t.Errorf("root %v", parent)
	}
	if !bytes.Equal(got.TraceId, root.Trace[:]) || !bytes.Equal(got.ParentSpanId, root.ID[:]) ||
		got.Kind != trace.Span_SPAN_KIND_CLIENT ||
		got.StartTimeUnixNano != 1e9+2 || got.EndTimeUnixNano != 3e9+4 || got.Status.Code != trace.Status_STATUS_CODE_ERROR {
		t.Errorf("child %v", got)
	}
	text := fmt.Sprint(otlptest.Values(got.Attributes), got.Resource, got.Header["Authorization"], got.Header["Tenant"],
		got.Header["Ignored"],
		got.Header["Content-Encoding"])
	want := "map[error.type:failed negative:-1 text:é zero:0] map[service.name:totals weir.job:j zone:a\uFFFD] " +
		"[Basic a+b==] [file] [] [gzip]"
	if text != want {
		t.Errorf("got  %s\nwant %s", text, want)
	}
}

func TestACollectorWithItsOwnCertificateRejectsSomeSpans(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		body, _ := proto.Marshal(&collector.ExportTraceServiceResponse{
			PartialSuccess: &collector.ExportTracePartialSuccess{RejectedSpans: 1},
		})
		_, _ = w.Write(body)
	}))
	defer server.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
		0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("OTEL_EXPORTER_OTLP_CERTIFICATE", ca)
	if n, err := exportNow(t, Options{URL: server.URL}, NewTrace("a"), NewTrace("b")); n != 1 ||
		!strings.Contains(fmt.Sprint(err), "rejected 1 of 2") {
		t.Errorf("%d spans were accepted: %v", n, err)
	}
}

func TestMistakesInTheEnvironment(t *testing.T) {
	for setting, want := range map[string]string{
		"ENDPOINT=": "there is no collector", "ENDPOINT=collector:4318": "is not a valid URL",
		"ENDPOINT=http://me:HUSH@host": "contains credentials",
		"PROTOCOL=gRPC":                "sends OTLP over HTTP", "HEADERS=Authorization: HUSH": "entry 1 is not NAME=VALUE",
		"HEADERS=a: HUSH=b": "invalid header",
		"TIMEOUT=10s":       "expected milliseconds", "COMPRESSION=zstd": "expected gzip or none",
		"CERTIFICATE=absent.pem": "OTEL_EXPORTER_OTLP_CERTIFICATE cannot be used: no such file",
		"CLIENT_KEY=absent.pem":  "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE and",
	} {
		t.Run(setting, func(t *testing.T) {
			t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://collector.invalid")
			name, value, _ := strings.Cut(setting, "=")
			t.Setenv("OTEL_EXPORTER_OTLP_"+name, value)
			var o Options
			err := o.ReadEnvironment()
			if (err != nil) != (setting == "ENDPOINT=") || o.Timeout != defaultTimeout {
				t.Errorf("error %v, timeout %v", err, o.Timeout)
			}
			if got := fmt.Sprint(err, o.Ignored); !strings.Contains(got, want) || strings.Contains(got, "HUSH") {
				t.Errorf("got %s, want %q and no secret", got, want)
			}
		})
	}
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func tracerWith(collector roundTrip) *Tracer {
	t := New(Options{URL: "http://collector.invalid", Timeout: time.Minute}, slog.New(slog.DiscardHandler))
	t.exporter.transport = collector
	return t
}

func TestAHangingCollectorDelaysNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tracer := tracerWith(func(r *http.Request) (*http.Response, error) {
			<-r.Context().Done()
			return nil, r.Context().Err()
		})
		stop, began := tracer.Start(), time.Now()
		const spans = 3 * maxQueued
		for range spans {
			tracer.Record(NewTrace("a"))
		}
		if _, dropped := tracer.Counts(); dropped < spans-maxQueued-maxBatch || time.Since(began) > 0 {
			t.Errorf("%d spans were dropped in %v", dropped, time.Since(began))
		}
		stop()
		if exported, dropped := tracer.Counts(); exported != 0 || dropped != spans || time.Since(began) > flushTimeout {
			t.Errorf("%d spans were exported and %d dropped in %v", exported, dropped, time.Since(began))
		}
	})
}

func TestSpansAreSentAfterASecondAndAtTheStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		statuses := []int{http.StatusServiceUnavailable, http.StatusOK, http.StatusOK}
		tracer := tracerWith(func(*http.Request) (*http.Response, error) {
			resp := &http.Response{StatusCode: statuses[0], Body: io.NopCloser(strings.NewReader("{}"))}
			statuses = statuses[1:]
			return resp, nil
		})
		stop := tracer.Start()
		for range 2 {
			tracer.Record(NewTrace("a"))
			time.Sleep(sendEvery)
			synctest.Wait()
		}
		tracer.Record(NewTrace("a"))
		stop()
		if exported, dropped := tracer.Counts(); exported != 2 || dropped != 1 {
			t.Errorf("%d spans were exported and %d dropped", exported, dropped)
		}
	})
}

func TestSampling(t *testing.T) {
	never, always, half := &Tracer{}, &Tracer{sample: 1}, &Tracer{sample: 0.5}
	child := never.Sample("a", []byte(sampledParent))
	if header := string(child.Traceparent()); header[:36] != sampledParent[:36] || header == sampledParent ||
		fmt.Sprintf("%x", child.Parent) != sampledParent[36:52] {
		t.Errorf("the child of %s is %s", sampledParent, header)
	}
	if always.Sample("a", []byte(sampledParent[:54]+"0")) != nil {
		t.Error("a parent that is not sampled has a child")
	}
	sampled := 0
	for range 10_000 {
		if half.Sample("a", nil) != nil {
			sampled++
		}
	}
	if sampled < 4500 || sampled > 5500 { // ten standard deviations
		t.Errorf("%d of 10,000 were sampled", sampled)
	}
	header, off := []byte(sampledParent), (*Tracer)(nil)
	if n := testing.AllocsPerRun(100, func() { _, _ = off.Sample("a", header), never.Sample("a", nil) }); n > 0 {
		t.Errorf("%v allocations without a span", n)
	}
}

func FuzzParsers(f *testing.F) {
	for _, seed := range []string{sampledParent, "a=b%20c,\r\nd=e", "\x0a\x02\x08\x01"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if parent, _, ok := parseTraceparent(data); ok && !bytes.EqualFold(parent.Traceparent()[3:35], data[3:35]) {
			t.Errorf("the trace of %q is %x", data, parent.Trace)
		}
		if header, err := ParseHeaders(string(data)); err == nil && strings.ContainsAny(fmt.Sprint(header), "\r\n") {
			t.Errorf("a line break in %q", header)
		}
		var response collector.ExportTraceServiceResponse
		got := rejectedSpans(data)
		if proto.Unmarshal(data, &response) == nil && got > 0 && response.PartialSuccess == nil {
			t.Errorf("%d spans of %x are rejected", got, data)
		}
	})
}
