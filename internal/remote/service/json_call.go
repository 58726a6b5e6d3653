package service

import (
	"bytes"
	"encoding/base64"
	"strconv"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
)

// appendJSON appends the JSON of a call to dst.
func appendJSON(dst []byte, call *Call) []byte {
	dst = strconv.AppendInt(append(dst, `{"version":`...), Version, 10)
	dst = lazyjson.AppendQuoted(append(dst, `,"operator":`...), []byte(call.Operator))
	if call.Checkpoint != 0 {
		dst = strconv.AppendInt(append(dst, `,"checkpoint":`...), int64(call.Checkpoint), 10)
	}
	if call.Now != 0 {
		dst = strconv.AppendInt(append(dst, `,"now":`...), call.Now, 10)
	}
	if call.Raw {
		dst = append(dst, `,"raw":true`...)
	}
	if call.Retry {
		dst = append(dst, `,"retry":true`...)
	}
	e := jsonEncoder{raw: call.Raw}
	dst = append(dst, `,"keys":[`...)
	for i := range call.Entries {
		dst = append(e.entry(dst, &call.Entries[i]), ',')
	}
	return append(closeList(dst, ']'), '}')
}

// closeList ends an array or an object whose elements were each followed by a comma.
func closeList(dst []byte, bracket byte) []byte {
	if dst[len(dst)-1] == ',' {
		dst = dst[:len(dst)-1]
	}
	return append(dst, bracket)
}

// jsonEncoder appends the entries of one call. raw is Call.Raw: values are then sent in base64.
type jsonEncoder struct {
	raw bool
	// An event's ID is sent as "id":"TOPIC/PARTITION/OFFSET". idStart caches that text up to the
	// end of TOPIC, for the most recent topic.
	topic   string
	idStart []byte
	headers headerFilter
}

// entry appends a key with its state and events. A JSON string cannot hold a key that is not UTF-8,
// so such a key goes into key_base64.
func (e *jsonEncoder) entry(dst []byte, entry *Entry) []byte {
	switch {
	case entry.Key == nil:
		dst = append(dst, `{"key":null`...)
	case utf8.Valid(entry.Key):
		dst = lazyjson.AppendQuoted(append(dst, `{"key":`...), entry.Key)
	default:
		dst = appendBase64(append(dst, `{"key":null,"key_base64":`...), entry.Key)
	}
	dst = appendValue(append(dst, `,"state":`...), entry.State)
	dst = append(dst, `,"events":[`...)
	for i := range entry.Events {
		dst = append(e.event(dst, &entry.Events[i]), '}', ',')
	}
	return append(closeList(dst, ']'), '}')
}

// event appends an event without its closing brace.
func (e *jsonEncoder) event(dst []byte, event *Event) []byte {
	dst = append(dst, '{')
	if event.ID.Topic != "" {
		dst = e.id(dst, &event.ID)
	}
	dst = strconv.AppendInt(append(dst, `"time":`...), event.Time, 10)
	if event.Tries > 0 {
		dst = strconv.AppendInt(append(dst, `,"tries":`...), int64(event.Tries), 10)
	}
	if event.late() {
		dst = strconv.AppendInt(append(dst, `,"due":`...), event.Due, 10)
	}
	switch {
	case event.Timer != "":
		return lazyjson.AppendQuoted(append(dst, `,"timer":`...), []byte(event.Timer))
	case e.raw && event.Value != nil:
		dst = appendBase64(append(dst, `,"value":`...), event.Value)
	default:
		dst = appendValue(append(dst, `,"value":`...), event.Value)
	}
	if len(event.Headers) > 0 {
		headers := e.headers.lastOfEachName(event.Headers)
		dst = appendHeaders(dst, `,"headers":{`, headers, true)
		dst = appendHeaders(dst, `,"headers_base64":{`, headers, false)
	}
	return dst
}

// id appends the member "id" and a comma. It encodes the topic only if that differs from the topic
// of the previous event. It drops the closing quote, because the partition and the offset continue
// the same string.
func (e *jsonEncoder) id(dst []byte, id *ID) []byte {
	if id.Topic != e.topic {
		e.topic = id.Topic
		e.idStart = lazyjson.AppendQuoted(append(e.idStart[:0], `"id":`...), []byte(id.Topic))
		e.idStart = e.idStart[:len(e.idStart)-1]
	}
	return append(id.appendPosition(append(dst, e.idStart...)), '"', ',')
}

// appendHeaders appends one object of headers: those whose values are UTF-8 if text is true, and
// otherwise the rest, in base64. open is the JSON that begins the object. If there is no such
// header, it appends nothing.
func appendHeaders(dst []byte, open string, headers []record.Header, text bool) []byte {
	start := len(dst)
	for _, h := range headers {
		if utf8.Valid(h.Value) != text {
			continue
		}
		if len(dst) == start {
			dst = append(dst, open...)
		}
		dst = append(lazyjson.AppendQuoted(dst, h.Key), ':')
		if text {
			dst = append(lazyjson.AppendQuoted(dst, h.Value), ',')
		} else {
			dst = append(appendBase64(dst, h.Value), ',')
		}
	}
	if len(dst) == start {
		return dst
	}
	return closeList(dst, '}')
}

// appendValue appends JSON text without its byte order mark, or null if the text is empty.
func appendValue(dst, value []byte) []byte {
	value = lazyjson.TrimBOM(value)
	if len(value) == 0 {
		return append(dst, null...)
	}
	return append(dst, value...)
}

func appendBase64(dst, data []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), data), '"')
}

// late reports whether the event is due after its own time. Only then does a call include Due.
func (e *Event) late() bool { return e.Due > e.Time }

// appendPosition appends the part of the ID that follows the topic.
func (id *ID) appendPosition(dst []byte) []byte {
	dst = strconv.AppendInt(append(dst, '/'), int64(id.Partition), 10)
	dst = strconv.AppendInt(append(dst, '/'), id.Offset, 10)
	return append(dst, id.Suffix...)
}

// headerFilter selects the headers that a call shows.
type headerFilter struct{ kept []record.Header }

// lastOfEachName returns the last header of each name, with names in valid UTF-8. The result is valid
// until the next call.
func (f *headerFilter) lastOfEachName(headers []record.Header) []record.Header {
	f.kept = append(f.kept[:0], headers...)
	for i, h := range f.kept {
		if !utf8.Valid(h.Key) {
			f.kept[i].Key = bytes.ToValidUTF8(h.Key, []byte("\ufffd"))
		}
	}
	if duplicate(f.kept, headerKey) < 0 {
		return f.kept
	}
	last := make(map[string]int)
	for i, h := range f.kept {
		last[string(h.Key)] = i
	}
	kept := f.kept[:0]
	for i, h := range f.kept {
		if last[string(h.Key)] == i {
			kept = append(kept, h)
		}
	}
	return kept
}
