package service

import (
	"time"

	"github.com/weirstream/weir/internal/remote/tracing"
)

// Trace makes the client record a span for each sampled call. It must precede the first call. t may
// be nil.
func (c *Client) Trace(t *tracing.Tracer) { c.tracer = t }

// startSpan returns the span of a call, which is nil unless the call is sampled, and the value of the
// traceparent header, which may be nil. Probes are not traced.
func (c *Client) startSpan(call *Call) (span *tracing.Span, traceparent []byte) {
	traceparent = call.traceparent()
	if len(call.Entries) == 0 {
		return nil, traceparent
	}
	if span = c.tracer.Sample("call", traceparent); span == nil {
		return nil, traceparent
	}
	return span, span.Traceparent()
}

// endSpan records a span. The text of a failure is left out, because it may quote record data.
func (c *Client) endSpan(span *tracing.Span, start time.Time, call *Call, events int, failure *Error) {
	span.Name, span.Client, span.Start, span.End = span.Name+" "+call.Operator, true, start, time.Now()
	span.Attributes = []tracing.Attribute{
		{Key: "weir.operator", Text: call.Operator},
		{Key: "weir.call.keys", Number: int64(len(call.Entries))},
		{Key: "weir.call.events", Number: int64(events)},
	}
	if failure != nil {
		span.Error = [...]string{NotNow: "not_now", Misconfigured: "misconfigured", Failed: "failed"}[failure.Kind]
	}
	c.tracer.Record(span)
}
