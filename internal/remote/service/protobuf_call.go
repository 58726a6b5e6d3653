package service

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// This file encodes a call in Protobuf, directly into one buffer. A nested message must follow its
// length, which is not known in advance. So append(dst, 0) reserves one byte, the content follows,
// and endLength fills the length in.

// The field numbers of a call, as in sdk/protocol/call.proto.
const (
	callVersion, callOperator, callKeys, callNow, callRaw              = 1, 2, 3, 4, 5
	entryKey, entryState, entryEvents                                  = 1, 2, 3
	eventID, eventTime, eventValue, eventTimer, eventHeaders, eventDue = 1, 2, 3, 4, 5, 6
	headerNameField, headerValueField                                  = 1, 2
	callRetry, eventTries                                              = 6, 7
)

// appendProtobuf appends the Protobuf of a call to dst.
func appendProtobuf(dst []byte, call *Call) []byte {
	dst = appendVarint(dst, callVersion, Version)
	dst = appendBytes(dst, callOperator, call.Operator)
	e := protobufEncoder{raw: call.Raw}
	for i := range call.Entries {
		dst = appendTag(dst, callKeys, protowire.BytesType)
		dst = endLength(e.entry(append(dst, 0), &call.Entries[i]), len(dst))
	}
	if call.Now != 0 {
		dst = appendVarint(dst, callNow, call.Now)
	}
	if call.Retry {
		dst = appendVarint(dst, callRetry, 1)
	}
	if call.Raw {
		dst = appendVarint(dst, callRaw, 1)
	}
	return dst
}

// protobufEncoder appends the entries of one call. raw is Call.Raw: values are then sent unchanged.
type protobufEncoder struct {
	raw     bool
	headers headerFilter
}

func (e *protobufEncoder) entry(dst []byte, entry *Entry) []byte {
	if entry.Key != nil {
		dst = appendBytes(dst, entryKey, entry.Key)
	}
	if len(entry.State) > 0 {
		dst = appendBytes(dst, entryState, entry.State)
	}
	for i := range entry.Events {
		dst = appendTag(dst, entryEvents, protowire.BytesType)
		dst = endLength(e.event(append(dst, 0), &entry.Events[i]), len(dst))
	}
	return dst
}

// event appends the fields of an event. A timer has neither a value nor headers, and a tombstone
// has no value field.
func (e *protobufEncoder) event(dst []byte, event *Event) []byte {
	if id := &event.ID; id.Topic != "" {
		dst = appendTag(dst, eventID, protowire.BytesType)
		dst = endLength(id.appendPosition(append(append(dst, 0), id.Topic...)), len(dst))
	}
	dst = appendVarint(dst, eventTime, event.Time)
	if event.Tries > 0 {
		dst = appendVarint(dst, eventTries, int64(event.Tries))
	}
	if event.late() {
		dst = appendVarint(dst, eventDue, event.Due)
	}
	switch text := lazyjson.TrimBOM(event.Value); {
	case event.Timer != "":
		return appendBytes(dst, eventTimer, event.Timer)
	case e.raw && event.Value != nil:
		dst = appendBytes(dst, eventValue, event.Value)
	case len(text) > 0:
		dst = appendBytes(dst, eventValue, text)
	}
	for _, h := range e.headers.lastOfEachName(event.Headers) {
		dst = appendTag(dst, eventHeaders, protowire.BytesType)
		dst = endLength(appendBytes(appendBytes(append(dst, 0), headerNameField, h.Key), headerValueField, h.Value), len(dst))
	}
	return dst
}

// endLength completes a field whose content runs to the end of dst. dst[at] is the byte that was
// reserved for its length. If the length needs more than one byte, the content is moved.
func endLength(dst []byte, at int) []byte {
	length := len(dst) - at - 1
	if more := protowire.SizeVarint(uint64(length)) - 1; more > 0 {
		dst = append(dst, make([]byte, more)...)
		copy(dst[at+1+more:], dst[at+1:])
	}
	protowire.AppendVarint(dst[:at], uint64(length))
	return dst
}

// appendTag appends the tag of a field whose number is below 16.
func appendTag(dst []byte, field byte, wire protowire.Type) []byte {
	return append(dst, field<<3|byte(wire))
}

func appendVarint(dst []byte, field byte, n int64) []byte {
	return protowire.AppendVarint(appendTag(dst, field, protowire.VarintType), uint64(n))
}

func appendBytes[T string | []byte](dst []byte, field byte, data T) []byte {
	return append(protowire.AppendVarint(appendTag(dst, field, protowire.BytesType), uint64(len(data))), data...)
}
