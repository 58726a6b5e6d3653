package service

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
)

// The fields of the objects of a reply. Their order matters: jsonScanner.fields treats a null as
// absent, except in the first field of each list. For example, "state":null deletes the state, and
// "value":null is a tombstone.
//
// In the functions below, the default case of a switch handles the fields that no other case names.
var (
	replyFields     = []string{"keys", "accept", "partial"}
	outcomeFields   = []string{"state", "emit", "timers", "reject", "handled", "retry"}
	resultFields    = []string{"value", "of", "key", "key_base64", "headers", "to"}
	rejectionFields = []string{"of", "error", "unexpected"}
	retryFields     = []string{"of", "error"}
)

// jsonDecoder reads a reply in JSON. It appends the results, headers, timers and rejections of all
// outcomes to shared lists in memory. Reply.addOutcome then gives each outcome its part of those
// lists.
type jsonDecoder struct {
	jsonScanner
	memory *replyMemory
}

// decodeJSON fills reply, which then points into body.
func decodeJSON(body []byte, call *Call, reply *Reply) error {
	reply.reset()
	d := jsonDecoder{jsonScanner{data: body, text: &reply.memory.text}, &reply.memory}
	d.advance(len(body) - len(lazyjson.TrimBOM(body)))
	if !d.sees('{') {
		return errors.New(`the body is not a JSON object, expected {"keys":[...]}`)
	}
	hasKeys := false
	err := d.fields(replyFields, func(name string) (err error) {
		switch name {
		case "keys":
			hasKeys = true
			return d.array(func() error { return reply.addOutcome(call, d.outcome) })
		case "accept":
			var accept []byte
			accept, err = d.str()
			d.memory.protobuf = string(accept) == "protobuf"
		default:
			d.memory.partial, err = d.boolean()
		}
		return err
	})
	switch {
	case err != nil:
		return err
	case d.at < len(body):
		return d.syntax("the end of the body")
	case !hasKeys:
		return errors.New(`has no field "keys", expected one entry in it for each key of the call`)
	}
	return reply.checkCount(call)
}

// outcome reads the service's answer for one entry of the call.
func (d *jsonDecoder) outcome(o *Outcome) error {
	return d.fields(outcomeFields, func(name string) (err error) {
		switch name {
		case "state":
			o.State, err = d.value()
		case "emit":
			err = d.array(d.result)
		case "timers":
			err = d.object(d.timer)
		case "reject":
			err = d.array(d.rejection)
		case "retry":
			var r Rejection
			r, err = d.refusal(retryFields, "postponed")
			o.Retry = &Retry{Of: r.Of, Error: r.Error}
		default:
			var n int64
			n, err = d.integer(1, math.MaxInt32, "the number of handled events, at least 1")
			o.Handled = int(n)
		}
		return err
	})
}

func (d *jsonDecoder) result() error {
	r := Result{Of: lastEvent}
	if err := d.fields(resultFields, func(name string) error { return d.resultField(&r, name) }); err != nil {
		return err
	}
	if r.Value == nil {
		return errors.New(`has no field "value", expected a result such as {"value":{"total":350}}`)
	}
	r.Value = valueOrTombstone(r.Value)
	return addItem(d.memory, &d.memory.results, r)
}

// resultField reads the value of one field of a result into r. The default case is key or
// key_base64, of which a result may have only one.
func (d *jsonDecoder) resultField(r *Result, name string) (err error) {
	switch name {
	case "value":
		r.Value, err = d.value()
	case "of":
		r.Of, err = d.index()
	case "headers":
		start := len(d.memory.headers)
		err = d.object(d.header)
		r.Headers = since(d.memory.headers, start)
	case "to":
		var to []byte
		to, err = d.str()
		r.To = d.memory.name(to)
	default:
		if r.Key != nil {
			return errors.New("is a second key, expected either key or key_base64")
		}
		r.Key, err = d.str()
		if name == "key_base64" && len(r.Key) > 0 {
			r.Key, err = d.unbase64(r.Key)
		}
	}
	return err
}

func (d *jsonDecoder) index() (int, error) {
	n, err := d.integer(0, math.MaxInt32, "the index of an event of the entry, from 0")
	return int(n), err
}

// unbase64 decodes into the reply's memory. encoded must not be empty. Go's decoder skips line
// breaks, so a text with nothing else would give an empty key; unbase64 rejects that too.
func (d *jsonDecoder) unbase64(encoded []byte) ([]byte, error) {
	start := len(d.memory.text)
	text, err := base64.StdEncoding.AppendDecode(d.memory.text, encoded)
	if err != nil || len(text) == start {
		return nil, errors.New("is not base64, expected the standard alphabet with padding")
	}
	d.memory.text = text
	return since(text, start), nil
}

func (d *jsonDecoder) header(name []byte) error {
	value, err := d.str()
	if err != nil {
		return at("["+quote(string(name))+"]", err)
	}
	return addItem(d.memory, &d.memory.headers, record.Header{Key: name, Value: value})
}

func (d *jsonDecoder) timer(name []byte) (err error) {
	t := Timer{Name: d.memory.name(name), Cancel: d.word(null)}
	if !t.Cancel {
		if t.At, err = d.integer(math.MinInt64, math.MaxInt64, "whole epoch milliseconds, or null to cancel"); err != nil {
			return at("["+quote(t.Name)+"]", err)
		}
	}
	return addItem(d.memory, &d.memory.timers, t)
}

func (d *jsonDecoder) rejection() error {
	r, err := d.refusal(rejectionFields, "rejected")
	if err != nil {
		return err
	}
	return addItem(d.memory, &d.memory.rejections, r)
}

// refusal reads the object of a rejection or a retry, which names an event and a reason. fate is
// the word for the event in an error message: "rejected" or "postponed".
func (d *jsonDecoder) refusal(fields []string, fate string) (Rejection, error) {
	r := Rejection{Of: -1}
	err := d.fields(fields, func(name string) (err error) {
		switch name {
		case "of":
			r.Of, err = d.index()
		case "error":
			var text []byte
			text, err = d.str()
			r.Error = rejectionText(text)
		default:
			r.Unexpected, err = d.boolean()
		}
		return err
	})
	if err == nil && r.Of < 0 {
		err = fmt.Errorf(`has no field "of", expected the index of the %s event`, fate)
	}
	return r, err
}
