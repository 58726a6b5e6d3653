package service

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/weirstream/weir/record"
)

// This file decodes a reply in Protobuf. readMessage reads the fields of a message, as one of the
// tables below describes them, and passes each to a callback. Each function such as protobufOutcome
// has the callback for one message. The default case of a callback handles the one field that no
// other case names. The results, headers, timers and rejections of the whole reply are appended to
// shared lists in replyMemory, and Reply.addOutcome gives each outcome its slice of those lists.

// fieldType is how a field of a reply is encoded.
type fieldType uint8

const (
	integerField fieldType = iota
	// countField is a uint32 that must fit an int on any platform.
	countField
	bytesField
	stringField
	// jsonField is bytes that hold one JSON value.
	jsonField
	// listField is a repeated message.
	listField
)

type protobufField struct {
	name string
	typ  fieldType
}

// The messages of a reply, as in sdk/protocol/call.proto. The fields are numbered from 1.
var (
	replyMessage   = []protobufField{{"keys", listField}, {"accept", stringField}, {"partial", integerField}}
	outcomeMessage = []protobufField{
		{"state", jsonField}, {"emit", listField}, {"timers", listField}, {"reject", listField}, {"handled", countField},
		{"retry", bytesField},
	}
	resultMessage = []protobufField{
		{"value", jsonField}, {"key", bytesField}, {"headers", listField}, {"to", stringField}, {"of", countField},
	}
	headerMessage    = []protobufField{{"name", stringField}, {"value", bytesField}}
	timerMessage     = []protobufField{{"name", stringField}, {"at", integerField}}
	rejectionMessage = []protobufField{{"of", countField}, {"error", stringField}, {"unexpected", integerField}}
	retryMessage     = []protobufField{{"of", countField}, {"error", stringField}}
)

// maxFields is the number of fields of the largest message.
const maxFields = 6

var errNotProtobuf = errors.New("is not valid Protobuf; a JSON reply needs Content-Type: application/json")

// decodeProtobuf fills reply, which then points into body.
func decodeProtobuf(body []byte, call *Call, reply *Reply) error {
	reply.reset()
	m := &reply.memory
	err := readMessage(body, replyMessage, func(name string, data []byte, n int64) error {
		switch name {
		case "keys":
			return reply.addOutcome(call, func(o *Outcome) error { return m.protobufOutcome(data, o) })
		case "accept":
			m.protobuf = string(data) == "protobuf"
		default:
			m.partial = n != 0
		}
		return nil
	})
	if err != nil {
		return err
	}
	return reply.checkCount(call)
}

func (m *replyMemory) protobufOutcome(message []byte, o *Outcome) error {
	return readMessage(message, outcomeMessage, func(name string, data []byte, n int64) error {
		switch name {
		case "state":
			o.State = data
		case "emit":
			return m.protobufResult(data)
		case "timers":
			return m.protobufTimer(data)
		case "reject":
			return m.protobufRejection(data)
		case "retry":
			o.Retry = new(Retry)
			return protobufRetry(data, o.Retry)
		default:
			o.Handled = int(n)
		}
		return nil
	})
}

// protobufResult adds a result. Without a value it is a tombstone, and without the field "of" it
// belongs to the last handled event.
func (m *replyMemory) protobufResult(message []byte) error {
	r, headers := Result{Of: lastEvent}, len(m.headers)
	err := readMessage(message, resultMessage, func(name string, data []byte, n int64) error {
		switch name {
		case "value":
			r.Value = valueOrTombstone(data)
		case "key":
			r.Key = data
		case "headers":
			return m.protobufHeader(data)
		case "to":
			r.To = m.name(data)
		default:
			r.Of = int(n)
		}
		return nil
	})
	if err != nil {
		return err
	}
	r.Headers = since(m.headers, headers)
	return addItem(m, &m.results, r)
}

// protobufHeader adds a header. Protobuf omits an empty field, so a missing name or value is empty
// and not nil.
func (m *replyMemory) protobufHeader(message []byte) error {
	h := record.Header{Key: []byte{}, Value: []byte{}}
	err := readMessage(message, headerMessage, func(name string, data []byte, _ int64) error {
		if name == "name" {
			h.Key = data
		} else {
			h.Value = data
		}
		return nil
	})
	if err != nil {
		return err
	}
	return addItem(m, &m.headers, h)
}

// protobufTimer adds a timer. One without the field "at" cancels the timer of that name.
func (m *replyMemory) protobufTimer(message []byte) error {
	t := Timer{Cancel: true}
	err := readMessage(message, timerMessage, func(name string, data []byte, n int64) error {
		if name == "name" {
			t.Name = m.name(data)
		} else {
			t.At, t.Cancel = n, false
		}
		return nil
	})
	if err != nil {
		return err
	}
	return addItem(m, &m.timers, t)
}

func (m *replyMemory) protobufRejection(message []byte) error {
	var r Rejection
	err := readMessage(message, rejectionMessage, func(name string, data []byte, n int64) error {
		switch name {
		case "of":
			r.Of = int(n)
		case "error":
			r.Error = rejectionText(data)
		default:
			r.Unexpected = n != 0
		}
		return nil
	})
	if err != nil {
		return err
	}
	return addItem(m, &m.rejections, r)
}

func protobufRetry(message []byte, r *Retry) error {
	return readMessage(message, retryMessage, func(name string, data []byte, n int64) error {
		if name == "of" {
			r.Of = int(n)
		} else {
			r.Error = rejectionText(data)
		}
		return nil
	})
}

// readMessage calls field with the validated bytes or the number of each field. Unlike other
// readers of Protobuf it refuses unknown and duplicate fields, because ignoring them would silently
// lose data that the service has sent.
func readMessage(message []byte, known []protobufField, field func(name string, data []byte, n int64) error) error {
	var seen [maxFields]int
	for len(message) > 0 {
		number, wire, size := protowire.ConsumeTag(message)
		if size < 0 {
			return errNotProtobuf
		}
		if int(number) > len(known) {
			return unknownNumber(number, wire, len(known))
		}
		f, count := &known[number-1], &seen[number-1]
		if *count > 0 && f.typ != listField {
			return twice(f.name)
		}
		data, n, rest, err := readField(message[size:], wire, f.typ)
		if err == nil {
			err = field(f.name, data, n)
		}
		if err != nil && f.typ == listField {
			err = atIndex(*count, err)
		}
		if err != nil {
			return at(f.name, err)
		}
		message = rest
		*count++
	}
	return nil
}

// unknownNumber returns the error for a field that the message does not have. A tag that is the
// byte '{' means that the service has most likely sent JSON.
func unknownNumber(number protowire.Number, wire protowire.Type, known int) error {
	if protowire.EncodeTag(number, wire) == '{' {
		return errNotProtobuf
	}
	return fmt.Errorf("has the unknown field number %d, expected 1 to %d", number, known)
}

// readField reads the content of a field from the start of message. It returns an integer in n and
// any other content in data, and the bytes after the field in rest.
func readField(message []byte, wire protowire.Type, typ fieldType) (data []byte, n int64, rest []byte, err error) {
	numeric := typ == integerField || typ == countField
	if numeric && wire != protowire.VarintType || !numeric && wire != protowire.BytesType {
		return nil, 0, nil, fmt.Errorf("has the wire type %d, expected the type in call.proto", wire)
	}
	// The varint is the value of a numeric field, and the length of any other.
	value, size := protowire.ConsumeVarint(message)
	switch {
	case size < 0, !numeric && value > uint64(len(message)-size):
		return nil, 0, nil, errNotProtobuf
	case typ == countField && value > math.MaxInt32:
		return nil, 0, nil, fmt.Errorf("is %d, which is more than the entry has events", value)
	case numeric:
		return nil, int64(value), message[size:], nil
	}
	data, rest = slices.Clip(message[size:][:value]), message[size:][value:]
	if typ == jsonField {
		data, err = wholeJSON(data)
	} else if typ == stringField && !utf8.Valid(data) {
		err = errors.New("is not UTF-8")
	}
	return data, 0, rest, err
}

// wholeJSON validates that data is one JSON value, and returns it without surrounding space.
func wholeJSON(data []byte) ([]byte, error) {
	s := jsonScanner{data: data}
	s.advance(0)
	value, err := s.value()
	if err == nil && s.at < len(data) {
		err = s.syntax("the end of the value")
	}
	return value, err
}
