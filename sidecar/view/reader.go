package view

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/lazyjson"
	"github.com/weirstream/weir/topology/verb"
)

// maxKeyBytes limits the rendered entries of one key in a table with composite keys.
const maxKeyBytes = 16 << 20

// reader turns the state of one operator into rows. One goroutine uses it.
type reader struct {
	view    *View
	keyedBy string
	form    topology.KeyForm
	// shown are the tables that rows come from, and perGroup those with verb.GroupKey.
	shown, perGroup []verb.TableSpec
	row             Row
}

func newReader(v *View, o *topology.OperatorBlueprint, tables []verb.TableSpec) *reader {
	r := &reader{view: v, keyedBy: o.Key, form: v.graph.KeyForm(o), row: Row{Origin: v.Origin, Operator: o.Name}}
	for _, t := range tables {
		if t.Keys == verb.GroupKey {
			r.perGroup = append(r.perGroup, t)
		} else if !t.Hidden {
			r.shown = append(r.shown, t)
		}
	}
	return r
}

// get returns the row of a key, or nil if the key has no entry to show.
func (r *reader) get(ctx context.Context, key []byte) (*Row, error) {
	group, values := record.GroupOf(key, r.view.groups), verb.GroupValues{}
	for _, t := range r.perGroup {
		value, found, err := r.view.state.get(ctx, r.row.Operator, t.Name, group, nil)
		if err != nil {
			return nil, r.readError(err)
		}
		if found {
			values[t.Name] = value
		}
	}
	r.begin(key)
	for i := range r.shown {
		find := r.findOne
		if r.shown[i].Keys == verb.CompositeKeys {
			find = r.findAll
		}
		entries, err := find(ctx, &r.shown[i], verb.Entry{Table: r.shown[i].Name, Group: group, Key: key}, values)
		if err != nil {
			return nil, err
		}
		r.add(&r.shown[i], entries)
	}
	if len(r.row.Value) == 0 {
		return nil, nil
	}
	return &r.row, nil
}

func (r *reader) readError(err error) error {
	return fmt.Errorf("state of operator %s in %s: %w", r.row.Operator, r.view.Origin, err)
}

// findOne returns the JSON of the entry with the key of e, or nil.
func (r *reader) findOne(ctx context.Context, t *verb.TableSpec, e verb.Entry, values verb.GroupValues) ([]byte, error) {
	value, found, err := r.view.state.get(ctx, r.row.Operator, e.Table, e.Group, e.Key)
	if err != nil {
		return nil, r.readError(err)
	}
	if !found {
		return nil, nil
	}
	e.Value = value
	return r.render(t, e, values)
}

// findAll returns the JSON of the entries whose composite keys begin with the key of of, separated
// by commas. Stored state has no index of key prefixes, so findAll scans the table.
func (r *reader) findAll(ctx context.Context, t *verb.TableSpec, of verb.Entry, values verb.GroupValues) (list []byte, err error) {
	prefix := verb.AppendKey(nil, of.Key, nil)
	err = r.view.state.scanGroup(ctx, r.row.Operator, of.Group, func(s scan) error {
		for e, err := range s(ctx, t.Name) {
			if err != nil || e.Group > of.Group {
				return err
			}
			if e.Group < of.Group || !bytes.HasPrefix(e.Key, prefix) {
				continue
			}
			text, err := r.render(t, verb.Entry(e), values)
			if err != nil {
				return err
			}
			if len(list) > 0 && text != nil {
				list = append(list, ',')
			}
			if list = append(list, text...); len(list) > maxKeyBytes {
				return fmt.Errorf("key %q has more than %d MiB of entries; use weir state dump", of.Key, maxKeyBytes>>20)
			}
		}
		return nil
	})
	if err != nil {
		return nil, r.readError(err)
	}
	return list, nil
}

// dump calls visit for each entry of one part of the state.
func (r *reader) dump(ctx context.Context, s scan, visit func(*Row) error) error {
	values := map[record.KeyGroup]verb.GroupValues{}
	for _, t := range r.perGroup {
		for e, err := range s(ctx, t.Name) {
			if err != nil {
				return err
			}
			if values[e.Group] == nil {
				values[e.Group] = verb.GroupValues{}
			}
			values[e.Group][t.Name] = bytes.Clone(e.Value)
		}
	}
	for i := range r.shown {
		for e, err := range s(ctx, r.shown[i].Name) {
			if err == nil {
				err = r.dumpEntry(&r.shown[i], verb.Entry(e), values[e.Group], visit)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *reader) dumpEntry(t *verb.TableSpec, e verb.Entry, values verb.GroupValues, visit func(*Row) error) error {
	key := e.Key
	if t.Keys == verb.CompositeKeys {
		var ok bool
		if key, _, ok = verb.SplitKey(e.Key); !ok {
			return r.corrupt(e.Key, errors.New("it is not a composite key"))
		}
	}
	r.begin(key)
	text, err := r.render(t, e, values)
	if err != nil || text == nil {
		return err
	}
	r.add(t, text)
	return visit(&r.row)
}

// begin starts the row of a key, in the memory of the previous row.
func (r *reader) begin(key []byte) {
	shown, ok := r.form.AppendJSON(r.row.shown[:0], key)
	if !ok {
		shown = nil
	}
	r.row = Row{Origin: r.row.Origin, Operator: r.row.Operator, Key: key, Value: r.row.Value[:0], shown: shown}
}

// add adds the rendered entries of a table to the row's value.
func (r *reader) add(t *verb.TableSpec, entries []byte) {
	value := r.row.Value
	switch {
	case len(entries) == 0:
		return
	case len(r.shown) == 1 && t.Keys == verb.RecordKeys:
		r.row.Value = append(value, entries...)
		return
	case len(value) == 0:
		value = append(value, '{')
	default:
		value[len(value)-1] = ','
	}
	value = append(lazyjson.AppendQuoted(value, []byte(t.Name)), ':')
	if t.Keys == verb.CompositeKeys {
		value = append(append(append(value, '['), entries...), ']')
	} else {
		value = append(value, entries...)
	}
	r.row.Value = append(value, '}')
}

// render returns the JSON of an entry, or nil to omit it. It advances the row's LastRecord.
func (r *reader) render(t *verb.TableSpec, e verb.Entry, values verb.GroupValues) ([]byte, error) {
	if t.Render == nil {
		return renderBytes(t, e)
	}
	rendered, err := t.Render(e, values)
	if err != nil {
		return nil, r.corrupt(e.Key, err)
	}
	if rendered.LastRecord.After(r.row.LastRecord) {
		r.row.LastRecord = rendered.LastRecord
	}
	return rendered.JSON, nil
}

func renderBytes(t *verb.TableSpec, e verb.Entry) ([]byte, error) {
	fields := map[string][]byte{"base64": append([]byte{}, e.Value...)}
	if t.Keys == verb.CompositeKeys {
		_, fields["suffix_base64"], _ = verb.SplitKey(e.Key)
	}
	return json.Marshal(fields)
}

func (r *reader) corrupt(key []byte, cause error) error {
	return fmt.Errorf("key %q of operator %s in %s: %w: %w", key, r.row.Operator, r.view.Origin, cause, statestore.ErrCorrupt)
}
