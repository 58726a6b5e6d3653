package keyed

import (
	"encoding/base64"
	"encoding/json"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/verb"
)

// This file shows the timers and records of a stored queue as JSON, for the command "weir state".

// Input describes the values of buffered records, so that "weir state" can show them.
type Input struct {
	// Values has the format of the values. It is zero if that is unknown, and appendValue then
	// guesses the format of each value.
	Values Values
	// Changes is true if each value holds the old and the new row of a table.
	Changes bool
	// Row, if set, returns the row inside a value that is wrapped in another way.
	Row func(value []byte) ([]byte, error)
}

// shownTable describes a table of buffered records and timers.
func shownTable(name string, inputs []Input) verb.TableSpec {
	return queue.ShownTable(name, func(it *queue.Item) ([]byte, error) { return renderItem(it, inputs) })
}

// renderItem returns a timer as {"timer":TIME}, and a record as {"due":TIME,…,"value":VALUE}.
func renderItem(it *queue.Item, inputs []Input) ([]byte, error) {
	_, order := it.Parts()
	d := readerOf(it.Value)
	d.progress() // skips the stored cursor and the number of results emitted so far
	if d.Failed || len(order) == 0 {
		return nil, errCorrupt
	}
	if !isTimer(order) {
		return renderRecord(d.Rest, inputs)
	}
	text := appendTime([]byte(`{"timer":`), it.Time)
	if tag := order[1:]; len(tag) > 0 {
		text = append(base64.StdEncoding.AppendEncode(append(text, `,"tag_base64":"`...), tag), '"')
	}
	return append(text, '}'), nil
}

// renderRecord returns a stored record as a JSON object. It has the source, the partition and the
// offset only if the record has a source. The side tells which input of the operator the record
// came from. It is left out if the operator has one input and the side is 0.
func renderRecord(stored []byte, inputs []Input) ([]byte, error) {
	r, err := ReadRecord(stored, nil)
	if err != nil {
		return nil, err
	}
	text := appendTime(append(appendTime([]byte(`{"due":`), TimeOf(&r)), `,"time":`...), r.Timestamp)
	d := readerOf(stored)
	if source := d.source(); len(source) > 0 {
		text = lazyjson.AppendQuoted(append(text, `,"source":`...), source)
		text = strconv.AppendInt(append(text, `,"partition":`...), int64(r.Partition), 10)
		text = strconv.AppendInt(append(text, `,"offset":`...), r.Offset, 10)
	}
	if r.Side != 0 || len(inputs) > 1 {
		text = strconv.AppendInt(append(text, `,"side":`...), int64(r.Side), 10)
	}
	var in Input
	if int(r.Side) < len(inputs) {
		in = inputs[r.Side]
	}
	if text, err = in.appendMembers(text, r.Value); err != nil {
		return nil, err
	}
	return append(text, '}'), nil
}

// appendMembers appends a record's value to a JSON object, as the member "value". A change of a
// table becomes "old" and "new" instead, or "final" if it only declares its row final.
func (in Input) appendMembers(dst, value []byte) ([]byte, error) {
	if in.Row != nil {
		var err error
		if value, err = in.Row(value); err != nil {
			return nil, err
		}
	}
	if !in.Changes {
		return in.appendValue(append(dst, `,"value":`...), value)
	}
	before, after, err := change.Rows(value)
	if err != nil {
		return nil, err
	}
	if change.IsFinal(value) {
		return in.appendValue(append(dst, `,"final":`...), before)
	}
	if dst, err = in.appendValue(append(dst, `,"old":`...), before); err != nil {
		return nil, err
	}
	return in.appendValue(append(dst, `,"new":`...), after)
}

// appendValue appends a value as JSON. Without a known format it guesses: bytes that are not text
// appear in base64, valid JSON appears as it is, and other text becomes a string.
func (in Input) appendValue(dst, value []byte) ([]byte, error) {
	binary := func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }
	switch {
	case in.Values.Format != "" || value == nil:
		return in.Values.AppendJSON(dst, value)
	case !utf8.Valid(value) || strings.ContainsFunc(string(value), binary):
		return appendBinary(dst, value), nil
	case json.Valid(value):
		return compact(dst, value)
	}
	return lazyjson.AppendQuoted(dst, value), nil
}

// appendTime appends a JSON string: RFC 3339, or a word for a time outside the years 1 to 9999.
func appendTime(dst []byte, t int64) []byte {
	switch {
	case t < record.MinTime:
		return append(dst, `"beginning"`...)
	case t > record.MaxTime:
		return append(dst, `"end"`...)
	}
	return append(time.UnixMilli(t).UTC().AppendFormat(append(dst, '"'), time.RFC3339Nano), '"')
}

// CountWaiting returns the number of buffered records in a stored entry of an operator.
func CountWaiting(e verb.Entry) (records int64, _ error) {
	err := VisitWaiting(e, func([]byte) error {
		records++
		return nil
	})
	return records, err
}

// VisitWaiting visits the key of each buffered record in a stored entry of an operator.
func VisitWaiting(e verb.Entry, visit func(key []byte) error) error {
	if e.Table != queueTable && e.Table != alarmTable {
		return nil
	}
	items, err := queue.Items(e)
	for i := 0; i < len(items) && err == nil; i++ {
		if key, order := items[i].Parts(); len(order) > 0 && !isTimer(order) {
			err = visit(key)
		}
	}
	return err
}
