package lookup

import (
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// This file does a lookup's work for each record. It computes the key to ask for, and turns the
// answer into results. An answer is the encoded list of the rows that the database has for the key.
// Package call batches the keys and runs the queries.

// maxResultBytes limits the results of one record.
const maxResultBytes = 64 << 20

var (
	errTooLarge    = errors.New("the results of the record exceed 64 MiB; keep fewer fields, or match fewer rows")
	errSeveralRows = errors.New("several rows match, but the lookup allows only one; " +
		"in SQL, correct the PRIMARY KEY of the table; in a pipeline file, remove lookup.unique, " +
		"and over a table use lookup.into and then flat_map")

	// noKey is the key of a record that matches nothing.
	noKey = []byte{}
	// deletion is a change that leaves its key without a row.
	deletion = change.Append(nil, nil, nil)
)

// enricher implements call.Enricher.
type enricher struct {
	*lookup
	ctx *verb.Context
	// keyParts and kept are the programs of lookup.by and lookup.keep.
	keyParts, kept []*expression.Program
	// onFrame is the frame of the conditions, which read a result and not the input record.
	onFrame *expression.Frame
	// toJSON encodes the results for the list of lookup.into.
	toJSON  *format.Encoder
	answers *cache
	// start is the moment from which the cache measures its times.
	start time.Time

	// input has the row that ctx.Frame reads, and candidate is the record in onFrame.
	input, candidate record.Record
	// keyed is the record of a stream that Key has loaded. It is nil once another one is loaded.
	keyed *record.Record
	// values has the fields of one result, and results has the encoded results of one record.
	values   []row.Value
	results  [][]byte
	key, buf []byte
	// sortKey and bestKey are the sort keys of the current match and of the best one so far.
	sortKey, bestKey []byte
}

func newEnricher(ctx *verb.Context, l *lookup) (e *enricher, err error) {
	e = &enricher{lookup: l, ctx: ctx, answers: newCache(l.cache), start: ctx.Now()}
	e.values = make([]row.Value, len(l.result.Fields.Columns))
	for _, part := range l.by {
		e.keyParts = append(e.keyParts, ctx.Program(part))
	}
	for _, value := range l.keep {
		e.kept = append(e.kept, ctx.Program(value))
	}
	e.onFrame = l.scope.Frame(e.topic)

	e.toJSON, err = format.NewEncoder(l.result, format.JSON)
	return e, err
}

// topic returns the topic of a record's source, or "" for a record that has no source.
func (e *enricher) topic(source int32) string {
	if source < 0 {
		return ""
	}
	return e.ctx.Topic(source)
}

// load makes r, or the new row if r is a change of a table, the input of the expressions. It
// reports false if there is no value.
func (e *enricher) load(r *record.Record) (present bool, err error) {
	e.input, e.keyed = *r, nil
	if e.overTable {
		r, err = &e.input, stage.OpenChange(&e.input)
	}

	e.ctx.Frame.Load(r) // a record of a stream keeps the scan that has validated it
	return e.input.Value != nil, err
}

// reload is load for Emit. A record of a stream with a known answer comes straight from Key, and needs
// no further scan.
func (e *enricher) reload(r *record.Record) (present bool, err error) {
	if r != e.keyed {
		return e.load(r)
	}
	e.input = *r
	return r.Value != nil, nil
}

// Key implements call.Enricher. If the key fails for a row of a table, Key applies on_error itself
// and turns the change into a deletion, so that the result of the old row does not stay.
func (e *enricher) Key(r *record.Record) ([]byte, error) {
	key, cause := e.keyOf(r)
	if !e.overTable {
		e.keyed = r
	}
	if cause == nil || !e.overTable {
		return key, cause
	}

	err := step.Refuse(e.ctx.Reject, r, cause)
	r.Value = deletion
	return noKey, step.Fatal(err)
}

// keyOf returns the encoded values of lookup.by, followed by the arguments of the conditions. It
// returns noKey if r has no value, or if no row can equal one of those values.
func (e *enricher) keyOf(r *record.Record) ([]byte, error) {
	if present, err := e.load(r); !present {
		return noKey, err
	}

	e.key = e.key[:0]
	for i, f := range e.table.Key {
		v, err := e.keyParts[i].Eval(e.ctx.Frame)
		if err != nil {
			return nil, fmt.Errorf("by.%s: %w", f.Name, err)
		}

		var ok bool
		if e.key, ok = appendKeyPart(e.key, v, f.Type.Kind); !ok {
			return noKey, nil
		}
	}
	e.key = e.appendArguments(e.key, r)
	return e.key, nil
}

// appendArguments appends the values of r that the database needs to check the conditions
// (condition.go). The conditions read a joined result, but no row of the table is known yet. So the
// values are computed from a result with the fields of lookup.keep, and null in the table's
// columns. If one value fails, none is appended. Weir then checks the conditions that need them
// itself, so the error is reported only if such a condition is evaluated for a row.
func (e *enricher) appendArguments(key []byte, r *record.Record) []byte {
	if len(e.arguments) == 0 || e.evaluateKept() != nil || e.combine(nil) != nil {
		return key
	}

	e.loadCandidate(r)
	extended := key
	for _, p := range e.arguments {
		var ok bool
		if extended, ok = appendArgument(extended, p, e.onFrame); !ok {
			return key
		}
	}
	return extended
}

// Known implements call.Enricher.
func (e *enricher) Known(key []byte, now time.Time) []byte {
	if len(key) == 0 {
		return noRows
	}
	return e.answers.get(key, now.Sub(e.start))
}

// Learn implements call.Enricher.
func (e *enricher) Learn(key, answer []byte, asked time.Time) {
	e.answers.put(key, answer, asked.Sub(e.start))
}

// Emit implements call.Enricher. A tombstone is passed on. If the input is a table and a row has no
// result, because nothing matches or an error occurs, Emit gives a tombstone, so that the row's old
// result is deleted.
func (e *enricher) Emit(
	dst []record.Record, b *record.Batch, r *record.Record, answer []byte,
) (_ []record.Record, err error) {
	e.results = e.results[:0]
	if cause := e.compute(b, r, answer); cause != nil {
		e.results = e.results[:0]
		err = step.Refuse(e.ctx.Reject, r, cause)
	}
	if len(e.results) == 0 && (e.overTable || r.Value == nil) {
		e.results = append(e.results, nil)
	}

	for _, value := range e.results {
		dst = append(dst, e.input)
		dst[len(dst)-1].Value = value
	}
	return dst, err
}

// compute loads r into e.input, and fills e.results from the answer for its key. The first byte of
// an answer tells whether rows or an error follow; see store.go.
func (e *enricher) compute(b *record.Batch, r *record.Record, answer []byte) (err error) {
	defer step.Recover(&err)

	if present, err := e.reload(r); !present {
		return err
	}
	if answer[0] == hasError {
		return errors.New(string(answer[1:]))
	}

	// An answer of one byte has no rows. An inner join then has no result, and must not fail on an
	// error in lookup.keep.
	if len(answer) > 1 || e.outer {
		err = e.evaluateKept()
	}
	if err == nil {
		err = e.addMatches(b, r, answer[1:])
	}
	if err == nil && len(e.results) == 0 {
		err = e.addUnmatched(b, r)
	}

	switch {
	case err != nil:
		return err
	case e.unique && len(e.results) > 1:
		return errSeveralRows
	case e.collects && len(e.results) > 0:
		return e.collect(b)
	}
	return nil
}

func (e *enricher) evaluateKept() error {
	for i, p := range e.kept {
		v, err := p.Eval(e.ctx.Frame)
		if err == nil {
			e.values[i], err = v.As(p.Type())
		}
		if err != nil {
			return fmt.Errorf("keep.%s: %w", e.result.Fields.Columns[i].Name, err)
		}
	}
	return nil
}

// addMatches adds a result for each of the rows that meets the condition, or for one of them.
func (e *enricher) addMatches(b *record.Batch, r *record.Record, rows []byte) error {
	if e.picks() {
		return e.addPicked(b, r, rows)
	}

	for size := 0; len(rows) > 0; {
		var encoded []byte
		encoded, rows = cutPart(rows)
		found := decodeRow(encoded)

		matches, err := e.matches(r, found)
		if matches {
			err = e.checkReadable(found, func(string) bool { return true })
		}
		if err != nil {
			return err
		}
		if !matches {
			continue
		}

		size += len(e.buf)
		if size > maxResultBytes {
			return errTooLarge
		}
		e.results = append(e.results, format.Copy(b, e.buf))
	}
	return nil
}

// combine encodes the kept fields and a row of the table in e.buf. With nil, the columns are null.
func (e *enricher) combine(found []byte) (err error) {
	columns := e.values[len(e.kept):]
	clear(columns)
	for i := 0; found != nil && i < len(columns); i++ {
		if columns[i], err = e.found.Get(found, i); err != nil {
			return err
		}
	}

	e.buf, err = e.result.Fields.Append(e.buf[:0], e.values)
	return err
}

// loadCandidate makes the result in e.buf the input of the conditions.
func (e *enricher) loadCandidate(r *record.Record) {
	e.candidate = *r
	e.candidate.Value = e.buf
	e.onFrame.Load(&e.candidate)
}

// matches encodes the result for found in e.buf, and reports whether it meets the conditions. It
// skips those that the database has checked. A column with an unreadable value is an error if a
// condition reads it.
func (e *enricher) matches(r *record.Record, found foundRow) (bool, error) {
	if err := e.combine(found.values); err != nil {
		return false, err
	}
	if e.on != nil {
		e.loadCandidate(r)
	}

	for _, c := range e.on {
		if found.decided.Has(c.offered) {
			continue
		}
		if err := e.checkReadable(found, c.reads); err != nil {
			return false, err
		}

		v, err := c.Eval(e.onFrame)
		if err == nil {
			v, err = v.As(row.Bool)
		}
		if err != nil {
			return false, fmt.Errorf("on: %w", err)
		}
		if v.IsNull() || !v.Bool() {
			return false, nil
		}
	}
	return true, nil
}

// addUnmatched counts a record without a match, and adds the result of a left join.
func (e *enricher) addUnmatched(b *record.Batch, r *record.Record) error {
	cause := notice.Unmatched
	if e.outer {
		cause = notice.UnmatchedKept
		if err := e.combine(nil); err != nil {
			return err
		}
		e.results = append(e.results, format.Copy(b, e.buf))
	}

	if !e.exists && e.ctx.Notices.Count(cause) {
		text := "no matching row in " + e.table.Name.String()
		e.ctx.Notices.Keep(cause, notice.Example{Source: r.Source, Partition: r.Partition, Offset: r.Offset, Text: text})
	}
	return nil
}

// collect replaces the results by one row with their list.
func (e *enricher) collect(b *record.Batch) error {
	list := []byte{'['}
	for _, value := range e.results {
		e.candidate.Value = value
		if _, err := e.toJSON.Apply(b, &e.candidate); err != nil {
			return err
		}
		list = append(append(list, e.candidate.Value...), ',')
	}
	list[len(list)-1] = ']'

	v, err := row.FromJSON(list)
	if err != nil {
		return err
	}
	e.buf, err = e.ctx.Output.Append(e.buf[:0], []row.Value{v})
	e.results = append(e.results[:0], format.Copy(b, e.buf))
	return err
}
