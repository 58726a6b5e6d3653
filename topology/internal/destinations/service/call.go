package service

import (
	"encoding/binary"
	"encoding/json"
	"strconv"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
)

// newCall returns a call with the first of records, and with as many more as fit. The values of a
// call are either all JSON or all raw, so it ends before a record of the other kind.
func (d *serviceDestination) newCall(records []record.Record) *service.Call {
	call := &service.Call{Operator: d.sink}
	size := 0
	for i := range records {
		r := &records[i]
		value, raw := encodeValue(d.Format, r.Value)
		size += len(r.Key) + len(value)
		for _, h := range r.Headers {
			size += len(h.Key) + len(h.Value)
		}
		if i > 0 && (raw != call.Raw || size > service.MaxCallBytes) {
			break
		}
		id := service.ID{Topic: d.topic, Partition: r.Partition, Offset: r.Offset}
		event := service.Event{ID: id, Time: r.Timestamp, Due: r.Timestamp, Value: value, Headers: r.Headers}
		call.Raw, call.Entries = raw, append(call.Entries, service.Entry{Key: r.Key, Events: []service.Event{event}})
	}
	return call
}

// encodeValue returns a value of format f as JSON. If f is format.Raw, it returns the bytes unchanged,
// with raw set to true. It does the same for a value that is not valid in the format f, which another
// producer may have written to the topic.
func encodeValue(f format.Format, value []byte) (encoded []byte, raw bool) {
	switch {
	case value == nil:
		return nil, f == format.Raw
	case f == format.JSON && utf8.Valid(value) && json.Valid(value):
		return value, false
	case f == format.String && utf8.Valid(value):
		text, _ := json.Marshal(string(value)) // a string cannot fail
		return text, false
	case f == format.Int64 && len(value) == 8:
		return strconv.AppendInt(nil, int64(binary.BigEndian.Uint64(value)), 10), false //nolint:gosec // two's complement
	}
	return value, true
}
