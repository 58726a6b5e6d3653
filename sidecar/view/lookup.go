package view

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// This file looks up single keys. A finder combines an operator's state with its table of results,
// a keyReader turns the user's text into stored keys, and a keyLookup reads the entries of one of
// them.

// maxKeyBytes limits the rendered entries of one key in a table that has several for each key.
const maxKeyBytes = 16 << 20

// noColumn describes the key of a SQL query in which all records share one key.
const noColumn = "no column"

// finder looks up keys of one operator. One goroutine uses it.
type finder struct {
	own *keyReader
	// results reads the table of the operator's results. It is nil if there is none.
	results *keyReader
}

// finder opens the state of an operator, and its stage Rows if it has one. The caller closes the
// result.
func (v *View) finder(ctx context.Context, operator string) (*finder, error) {
	own, err := v.keyReader(ctx, operator)
	if err != nil {
		return nil, err
	}
	f := &finder{own: own}
	// own.row.Operator is the step that own reads. It differs from operator if the name stands for
	// another step, such as the stage Rows of an operator without other state. own is then
	// sufficient.
	if own.row.Operator != operator || !v.hasState(operator+stepname.Rows) {
		return f, nil
	}
	if f.results, err = v.keyReader(ctx, operator+stepname.Rows); err != nil {
		f.close()
		return nil, err
	}
	// Only the table with one entry for each key holds the results.
	f.results.shown = slices.DeleteFunc(f.results.shown, func(t verb.TableSpec) bool { return t.Keys != verb.RecordKeys })
	return f, nil
}

func (f *finder) close() {
	f.own.done()
	if f.results != nil {
		f.results.done()
	}
}

// find returns the row of a key that is given as text, or nil. The row has the operator's state,
// and the key's result if there is one. A key with only a result has the value null.
func (f *finder) find(ctx context.Context, key string) (*Row, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	own, ownErr := f.own.getText(ctx, key)
	// A text that is no key of the operator may still be a key of its results.
	if f.results == nil || ownErr != nil && !isKeyError(ownErr) {
		return own, ownErr
	}

	// A join has another key than its results, so the text need fit only one of them.
	result, err := f.results.getText(ctx, key)
	switch {
	case isKeyError(err):
		return own, ownErr
	// The text does not fit the columns of the results' key, so a KeyError in ownErr still applies.
	// In the next case, the text does fit or reading has failed, and err replaces ownErr.
	case err == nil && result == nil && f.results.columns.parse(key) == nil:
		return own, ownErr
	case err != nil || result == nil:
		return own, err
	}
	if own == nil {
		own = &Row{
			Origin: result.Origin, Operator: f.own.row.Operator, Key: result.Key, Value: []byte("null"), shown: result.shown,
		}
	}
	own.result = result.Value
	return own, nil
}

func isKeyError(err error) bool { return errors.As(err, new(*KeyError)) }

// keyReader adds the lookup of single keys to a reader (reader.go), which turns stored entries into
// rows.
type keyReader struct {
	*reader
	entries keyed
	done    func()
	columns columnKey
}

func (v *View) keyReader(ctx context.Context, operator string) (*keyReader, error) {
	r, err := v.reader(operator)
	if err != nil {
		return nil, err
	}
	entries, done, err := v.shownState().keys(ctx, v.storedAs(r.row.Operator), r.tables)
	if err != nil {
		return nil, r.readError(err)
	}
	return &keyReader{r, entries, done, v.columnKeyOf(r.row.Operator)}, nil
}

func (r *reader) readError(err error) error {
	return fmt.Errorf("state of operator %s in %s: %w", r.row.Operator, r.view.Origin, err)
}

// getText returns the row of a key that is given as text, or nil. It tries the text as a stored
// key, and then as the values of the key's columns in a SQL job. It returns a *KeyError if the text
// is neither.
func (r *keyReader) getText(ctx context.Context, key string) (*Row, error) {
	keys, misfit := r.form.Parse(key)
	if row, err := r.getAny(ctx, keys); row != nil || err != nil {
		return row, err
	}
	if keys := r.columns.parse(key); keys != nil || misfit == nil {
		return r.getAny(ctx, keys)
	}

	// For a SQL job, the error describes the key by its columns. OneKey means that it has none.
	refusal := &KeyError{Operator: r.row.Operator, KeyedBy: r.keyedBy, Cause: misfit}
	if item := r.view.names().Of(r.row.Operator); item.OneKey && r.columns.columns == nil {
		refusal.view = item.View
		refusal.KeyedBy = noColumn
		refusal.Cause = fmt.Errorf("%q does not fit; it has one key, []", key)
	} else if r.columns.columns != nil {
		refusal.view = item.View
		refusal.KeyedBy = r.columns.String()
		refusal.Cause = fmt.Errorf("%q does not fit; give the values as a JSON list, or as an object with those names", key)
	}
	return nil, refusal
}

// getAny returns the row of the first of some keys that has one.
func (r *keyReader) getAny(ctx context.Context, keys [][]byte) (*Row, error) {
	for _, k := range keys {
		if row, err := r.get(ctx, k); row != nil || err != nil {
			return row, err
		}
	}
	return nil, nil
}

// keyLookup collects the entries of one record key.
type keyLookup struct {
	*keyReader
	key   []byte
	group record.KeyGroup
	// values has the entries of the key group in the tables with verb.GroupKey, for rendering.
	values verb.GroupValues
}

// get returns the row of a key, or nil if the key has no entry to show.
func (r *keyReader) get(ctx context.Context, key []byte) (*Row, error) {
	l := keyLookup{keyReader: r, key: key, group: record.GroupOf(key, r.view.groups), values: verb.GroupValues{}}
	for _, t := range r.perGroup {
		value, found, err := l.read(ctx, t.Name, nil)
		if err != nil {
			return nil, err
		}
		if found {
			l.values[t.Name] = value
		}
	}
	r.begin(key)
	for i := range r.shown {
		text, err := l.find(ctx, &r.shown[i])
		if err != nil {
			return nil, err
		}
		r.add(&r.shown[i], text)
	}
	if len(r.row.Value) == 0 {
		return nil, nil
	}
	return &r.row, nil
}

// read returns a copy of a value, because a verb's Render may change or keep it.
func (l *keyLookup) read(ctx context.Context, table string, key []byte) (value []byte, found bool, err error) {
	if value, found, err = l.entries.Get(ctx, table, l.group, key); err != nil {
		err = l.readError(err)
	}
	return bytes.Clone(value), found, err
}

// find returns the JSON of the key's entries in a table, separated by commas.
func (l *keyLookup) find(ctx context.Context, t *verb.TableSpec) ([]byte, error) {
	if t.Keys == verb.RecordKeys {
		value, found, err := l.read(ctx, t.Name, l.key)
		if !found || err != nil {
			return nil, err
		}
		return l.render(t, verb.Entry{Table: t.Name, Group: l.group, Key: l.key, Value: value}, l.values)
	}
	// t.Marker is a key that exists in each key group in which the table has something to show. If
	// it is absent, the scan is not needed.
	if t.Marker != nil {
		if _, found, err := l.read(ctx, t.Name, t.Marker); !found || err != nil {
			return nil, err
		}
	}
	return l.scan(ctx, t)
}

// scan collects the entries of the key in a table with composite or mixed keys. With mixed keys it
// reads the whole key group.
func (l *keyLookup) scan(ctx context.Context, t *verb.TableSpec) (text []byte, err error) {
	var prefix []byte
	if t.Keys == verb.CompositeKeys {
		prefix = verb.AppendKey(nil, l.key, nil)
	}
	stored := func(table string, visit func(verb.Entry) error) error {
		return l.entries.Scan(ctx, table, l.group, prefix, func(key, value []byte) error {
			return visit(verb.Entry{Table: table, Group: l.group, Key: key, Value: value})
		})
	}
	err = scanShown(t, stored, func(e verb.Entry) error {
		parts, err := l.parts(t, e, l.values)
		for i := 0; i < len(parts) && err == nil; i++ {
			if bytes.Equal(parts[i].Key, l.key) {
				text, err = l.appendPart(text, parts[i])
			}
		}
		return err
	})
	if err != nil {
		return nil, l.readError(err)
	}
	return text, nil
}

// appendPart renders p, which is the share of one record key in an entry, and adds it to a list
// with commas. It fails with ErrTooLarge once the list exceeds maxKeyBytes.
func (l *keyLookup) appendPart(list []byte, p verb.Part) ([]byte, error) {
	text, err := l.renderPart(p)
	if err != nil || text == nil {
		return list, err
	}
	if len(list) > 0 {
		list = append(list, ',')
	}
	list = append(list, text...)
	if len(list) > maxKeyBytes {
		return nil, fmt.Errorf("%w: key %q has more than %d MiB of entries; use weir state dump",
			ErrTooLarge, l.key, maxKeyBytes>>20)
	}
	return list, nil
}
