package tracing

import (
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// The field numbers and enum values of opentelemetry.proto.trace.v1 and the messages around it.
const (
	requestResourceSpans = 1

	resourceSpansResource, resourceSpansScopeSpans = 1, 2
	resourceAttributes                             = 1
	scopeSpansScope, scopeSpansSpans               = 1, 2
	scopeName                                      = 1

	spanTrace, spanID, spanParent, spanName, spanKind = 1, 2, 4, 5, 6
	spanStart, spanEnd, spanAttributes, spanStatus    = 7, 8, 9, 15
	kindInternal, kindClient                          = 1, 3
	statusCode, statusCodeError                       = 3, 2

	attributeKey, attributeValue = 1, 2
	valueString, valueInt        = 1, 3

	responsePartialSuccess, partialSuccessRejected = 1, 1
)

// message is an encoded Protobuf message. Its methods append a field.
type message []byte

func (m message) bytes(field protowire.Number, value []byte) message {
	return protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), value)
}

// text replaces invalid UTF-8, for which a collector would refuse the whole request.
func (m message) text(field protowire.Number, value string) message {
	return protowire.AppendString(protowire.AppendTag(m, field, protowire.BytesType), strings.ToValidUTF8(value, "\uFFFD"))
}

func (m message) varint(field protowire.Number, value int64) message {
	return protowire.AppendVarint(protowire.AppendTag(m, field, protowire.VarintType), uint64(value))
}

func (m message) fixed64(field protowire.Number, value int64) message {
	return protowire.AppendFixed64(protowire.AppendTag(m, field, protowire.Fixed64Type), uint64(value))
}

func (m message) attributes(field protowire.Number, list ...Attribute) message {
	for _, a := range list {
		value := message{}.varint(valueInt, a.Number)
		if a.Text != "" {
			value = value[:0].text(valueString, a.Text)
		}
		m = m.bytes(field, message{}.text(attributeKey, a.Key).bytes(attributeValue, value))
	}
	return m
}

// encodeRequest returns an ExportTraceServiceRequest.
func encodeRequest(resource []Attribute, spans []*Span) []byte {
	scope := message{}.bytes(scopeSpansScope, message{}.text(scopeName, "weir"))
	var span message
	for _, s := range spans {
		span = span[:0].span(s)
		scope = scope.bytes(scopeSpansSpans, span)
	}
	described := message{}.bytes(resourceSpansResource, message{}.attributes(resourceAttributes, resource...))
	return message{}.bytes(requestResourceSpans, described.bytes(resourceSpansScopeSpans, scope))
}

// span appends the fields of a Span message.
func (m message) span(s *Span) message {
	m = m.bytes(spanTrace, s.Trace[:]).bytes(spanID, s.ID[:])
	if s.Parent != [8]byte{} {
		m = m.bytes(spanParent, s.Parent[:])
	}
	kind := int64(kindInternal)
	if s.Client {
		kind = kindClient
	}
	m = m.text(spanName, s.Name).varint(spanKind, kind).fixed64(spanStart, s.Start.UnixNano()).
		fixed64(spanEnd, s.End.UnixNano())
	m = m.attributes(spanAttributes, s.Attributes...)
	if s.Error != "" {
		m = m.attributes(spanAttributes, Attribute{Key: "error.type", Text: s.Error})
		m = m.bytes(spanStatus, message{}.varint(statusCode, statusCodeError))
	}
	return m
}

// rejectedSpans returns partial_success.rejected_spans of an ExportTraceServiceResponse. It returns
// 0 for any other content.
func rejectedSpans(response []byte) uint64 {
	partial, _ := protowire.ConsumeBytes(find(response, responsePartialSuccess, protowire.BytesType))
	rejected, _ := protowire.ConsumeVarint(find(partial, partialSuccessRejected, protowire.VarintType))
	return rejected
}

// find looks for a field in the encoded message m. It returns the rest of m, starting at that field's
// value, or nil if m lacks the field.
func find(m []byte, field protowire.Number, kind protowire.Type) []byte {
	for {
		number, is, size := protowire.ConsumeField(m)
		if size < 0 {
			return nil
		}
		if number == field && is == kind {
			_, _, tag := protowire.ConsumeTag(m)
			return m[tag:]
		}
		m = m[size:]
	}
}
