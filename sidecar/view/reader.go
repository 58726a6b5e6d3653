package view

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// reader turns the state of one operator into rows. One goroutine uses it.
type reader struct {
	view *View
	// keyedBy is the expression of the operator's key, for errors. form converts keys from and to
	// text.
	keyedBy string
	form    topology.KeyForm
	// shown are the tables that rows come from, and perGroup those with verb.GroupKey.
	shown, perGroup []verb.TableSpec
	// tables are all tables of the operator.
	tables []verb.TableSpec
	// row is the row that is being built. Its memory is reused for the next one.
	row Row
}

// newReader returns a reader of the step o, which has the given tables. It shows all of them except
// the hidden ones and those with one entry for each key group.
func newReader(v *View, o *topology.OperatorBlueprint, tables []verb.TableSpec) *reader {
	// KeyForm looks up operators, so a stage is looked up under the name of its operator. If the two
	// have the same key expression, their keys have the same form.
	owner := *o
	owner.Name = stepname.Owner(o.Name)
	r := &reader{
		view: v, keyedBy: o.Key, form: v.graph.KeyForm(&owner), tables: tables, row: Row{Origin: v.Origin, Operator: o.Name},
	}
	for _, t := range tables {
		if t.Keys == verb.GroupKey {
			r.perGroup = append(r.perGroup, t)
		} else if !t.Hidden {
			r.shown = append(r.shown, t)
		}
	}
	return r
}

// dump calls visit for each entry of one part of the state. It first collects the entries that
// belong to whole key groups, because rendering may need them.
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
		t := &r.shown[i]
		err := scanShown(t, s.within(ctx), func(e verb.Entry) error { return r.dumpEntry(t, e, values[e.Group], visit) })
		if err != nil {
			return err
		}
	}
	return nil
}

// within returns s as a verb.Scan that reads with ctx.
func (s scan) within(ctx context.Context) verb.Scan {
	return func(table string, visit func(verb.Entry) error) error {
		for e, err := range s(ctx, table) {
			if err == nil {
				err = visit(verb.Entry(e))
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// scanShown visits the entries that are rendered for a table. Those are the stored ones, unless the
// verb supplies others through t.Shown, so that a change of its layout does not change the output.
func scanShown(t *verb.TableSpec, stored verb.Scan, visit func(verb.Entry) error) error {
	if t.Shown != nil {
		return t.Shown(stored, visit)
	}
	return stored(t.Name, visit)
}

// dumpEntry visits a row for each record key that has something to show in the entry e.
func (r *reader) dumpEntry(t *verb.TableSpec, e verb.Entry, values verb.GroupValues, visit func(*Row) error) error {
	show := func(text []byte, err error) error {
		if err != nil || text == nil {
			return err
		}
		r.add(t, text)
		return visit(&r.row)
	}
	if t.Keys == verb.RecordKeys {
		r.begin(e.Key)
		return show(r.render(t, e, values))
	}
	parts, err := r.parts(t, e, values)
	for i := 0; i < len(parts) && err == nil; i++ {
		r.begin(parts[i].Key)
		err = show(r.renderPart(parts[i]))
	}
	return err
}

// parts divides an entry of a table with composite or mixed keys by record key. Without
// TableSpec.Parts, an entry with mixed keys appears under its stored key.
func (r *reader) parts(t *verb.TableSpec, e verb.Entry, values verb.GroupValues) ([]verb.Part, error) {
	key := e.Key
	if t.Keys == verb.CompositeKeys {
		var ok bool
		if key, _, ok = verb.SplitKey(e.Key); !ok {
			return nil, r.corrupt(e.Key, errors.New("it is not a composite key"))
		}
	} else if t.Parts != nil {
		parts, err := t.Parts(e, values)
		if err != nil {
			return nil, r.corrupt(e.Key, err)
		}
		return parts, nil
	}
	return []verb.Part{{Key: key, Render: func() (verb.Rendered, error) { return renderEntry(t, e, values) }}}, nil
}

// begin starts the row of a key, in the memory of the previous row.
func (r *reader) begin(key []byte) {
	shown, ok := r.form.AppendJSON(r.row.shown[:0], key)
	if !ok {
		shown = nil
	}
	r.row = Row{Origin: r.row.Origin, Operator: r.row.Operator, Key: key, Value: r.row.Value[:0], shown: shown}
}

// add adds the rendered entries of a table to the row's value. The comment of Row describes the
// result.
func (r *reader) add(t *verb.TableSpec, entries []byte) {
	value := r.row.Value
	switch {
	case len(entries) == 0:
		return
	// The only shown table is the value itself, without a member for it. A second table that is
	// usually empty (Occasional) does not change that.
	case (len(r.shown) == 1 || r.shown[1].Occasional) && len(value) == 0 && t.Keys == verb.RecordKeys:
		r.row.Value = append(value, entries...)
		return
	case len(value) == 0:
		value = append(value, '{')
	default:
		// Reopen the object: a comma replaces its closing brace.
		value[len(value)-1] = ','
	}
	// The members of the main table also appear directly in the value.
	if t.Main && len(entries) > len("{}") {
		value = append(append(value, entries[1:len(entries)-1]...), ',')
	}
	value = append(lazyjson.AppendQuoted(value, []byte(t.Name)), ':')
	if t.Keys != verb.RecordKeys {
		value = append(append(append(value, '['), entries...), ']')
	} else {
		value = append(value, entries...)
	}
	r.row.Value = append(value, '}')
}

// render returns the JSON of an entry, or nil to omit it. It advances the row's LastRecord.
func (r *reader) render(t *verb.TableSpec, e verb.Entry, values verb.GroupValues) ([]byte, error) {
	return r.renderPart(verb.Part{Key: e.Key, Render: func() (verb.Rendered, error) { return renderEntry(t, e, values) }})
}

func (r *reader) renderPart(p verb.Part) ([]byte, error) {
	rendered, err := p.Render()
	if err != nil {
		return nil, r.corrupt(p.Key, err)
	}
	if rendered.LastRecord.After(r.row.LastRecord) {
		r.row.LastRecord = rendered.LastRecord
	}
	return rendered.JSON, nil
}

// renderEntry renders an entry as its table says, or else shows its bytes in base64.
func renderEntry(t *verb.TableSpec, e verb.Entry, values verb.GroupValues) (verb.Rendered, error) {
	if t.Render != nil {
		return t.Render(e, values)
	}
	fields := map[string][]byte{"base64": append([]byte{}, e.Value...)}
	if t.Keys == verb.CompositeKeys {
		_, fields["suffix_base64"], _ = verb.SplitKey(e.Key)
	}
	text, err := json.Marshal(fields)
	return verb.Rendered{JSON: text}, err
}

func (r *reader) corrupt(key []byte, cause error) error {
	return fmt.Errorf("key %q of operator %s in %s: %w: %w",
		key, r.row.Operator, r.view.Origin, cause, statestore.ErrCorrupt)
}
