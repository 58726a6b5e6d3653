package reach

import (
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/row"
)

// A rebuild with incomplete input must tell from the key of a row whether the row may be wrong. If
// the records up to 9:20 are lost, their event time is at most 9:20. A column hour that rounds this
// time down is at most 9:00, and so is a key made of that column. This file carries such upper
// bounds through maps, lists and key changes.

// bounds maps the name of a field or an expression (see nameOf) to the greatest value that it can
// have in an affected record. A null value means that no bound is known.
type bounds map[string]row.Value

// These prefixes keep the parts of the key and whole expressions apart from the names of fields.
const keyPrefix, expressionPrefix = "\x00key ", "\x00expression "

// nameOf returns the name under which bounds has a field, a part of the key or another expression.
func nameOf(e *expr.Expr) string {
	switch {
	case e.Op == expr.Field:
		return e.Name
	case e.Op == expr.Part && e.Name == "KEY" && len(e.Args) == 1:
		return keyPrefix + e.Args[0].Name
	}
	return expressionPrefix + e.Text
}

// isKey reports whether an entry of bounds is a part of the key. Its signature fits
// maps.DeleteFunc.
func isKey(name string, _ row.Value) bool { return strings.HasPrefix(name, keyPrefix) }

// hasKey reports whether some part of the key has a known bound.
func (b bounds) hasKey() bool {
	for name, value := range b {
		if isKey(name, value) && !value.IsNull() {
			return true
		}
	}
	return false
}

// setTime notes that e is the event time, and so is at most latest, in milliseconds. e may be nil.
// A timestamp whose type is Fine is more precise than a millisecond, and is held as text. Its bound
// is the last nanosecond of the millisecond latest.
func (b bounds) setTime(e *expr.Expr, latest int64) {
	if e == nil || !e.Type.IsTimestamp() {
		return
	}

	b[nameOf(e)] = row.OfInt(latest)
	if e.Type.Fine {
		b[nameOf(e)] = row.OfString(time.UnixMilli(latest + 1).Add(-1).UTC().Format(time.RFC3339Nano))
	}
	// The event time is a cast of a finer timestamp, which has the same bound.
	if e.Op == expr.Cast && e.Args[0].Type.Fine {
		b.setTime(e.Args[0], latest)
	}
}

// setKey replaces the bounds of the key by those of the new key e. Only a key of the form ROW(a, b)
// gets any: KEY(1) has the bound of a, and KEY(2) that of b. e may be nil.
func (b bounds) setKey(e *expr.Expr) {
	before := maps.Clone(b)
	maps.DeleteFunc(b, isKey)
	if e == nil || !e.Calls("ROW") {
		return
	}
	for i, part := range e.Args {
		b[keyPrefix+strconv.Itoa(i+1)] = before.of(part)
	}
}

// merge returns the bounds of two streams together. It keeps only the integer bounds that both
// have.
func (b bounds) merge(other bounds) bounds {
	both := bounds{}
	for name, value := range b {
		if value.Kind() == row.IsInt && other[name].Kind() == row.IsInt {
			both[name] = row.OfInt(max(value.Int(), other[name].Int()))
		}
	}
	return both
}

// through returns the bounds of the results of an operator with one input. A lost record can change
// which rows a top-N operator emits for its key. So such an operator keeps only the bounds of the
// fields in that key.
func (b bounds) through(o *dag.OperatorNode, s *steps.Step) bounds {
	out := bounds{}
	switch {
	// A filter or a deduplication passes values unchanged, so their bounds stay.
	case o.Compiled.PassesValues && (!o.Keyed || o.Op == dag.Deduplicate):
		maps.Copy(out, b)
		maps.DeleteFunc(out, isKey)
	case s.Kind == steps.Map:
		out = b.project(s.Columns)
	case s.Kind == steps.FlatMap:
		out = b.unnest(s.Own().Computed())
	case o.Op == dag.TopN && s.Value("top.output").Text == "rows":
		out = b.keyFields(s.Keys[0].Computed())
	}

	for name, value := range b {
		// The bounds of the key survive any verb that keeps the key.
		if isKey(name, value) && keepsKey(o, s) {
			out[name] = value
		}
	}
	return out
}

// project returns the bounds of the columns that a map or a join computes.
func (b bounds) project(columns []steps.Value) bounds {
	out := bounds{}
	for _, c := range columns {
		out[c.Name] = b.of(c.Computed())
	}
	return out
}

// keyFields returns the bounds of the fields that all records with one key share. key may be nil.
func (b bounds) keyFields(key *expr.Expr) bounds {
	out := bounds{}
	if key == nil || !key.Calls("ROW") {
		return out
	}
	for _, part := range key.Args {
		if part.Op == expr.Field {
			out[part.Name] = b[part.Name]
		}
	}
	return out
}

// unnest returns the bounds of the rows that a flat map with the expression e emits. e may be nil.
// Only UNNEST_ROWS gives bounds. It makes a row of each item of a list, with the item in the column
// "element". Its arguments are the list, whether an empty list gives a row of nulls, and then the
// name and the value of each column that is copied into every row.
func (b bounds) unnest(e *expr.Expr) bounds {
	if e == nil || !e.Calls("UNNEST_ROWS") {
		return bounds{}
	}

	out := bounds{"element": b.ofWindowList(e.Args[0])}
	for i := 2; i+1 < len(e.Args); i += 2 {
		out[e.Args[i].Name] = b.of(e.Args[i+1])
	}
	return out
}

// ofKey returns a column of a key that has a bound, and that bound as text. For KEY_OBJECT('shop',
// shop, 'hour', hour), those are "hour" and the bound of hour. column is "" unless the key is an
// object, and last is "" without a bound. key may be nil.
func (b bounds) ofKey(key *expr.Expr) (column, last string) {
	if key == nil || !key.Calls("KEY_OBJECT") {
		return "", textOf(b.of(key))
	}
	for i := 0; i+1 < len(key.Args); i += 2 {
		if text := textOf(b.of(key.Args[i+1])); len(text) > len(last) { // a longer time is more precise
			column, last = key.Args[i].Name, text
		}
	}
	return column, last
}

// textOf returns a bound as text, or "" if it is unknown.
func textOf(v row.Value) string {
	switch {
	case v.IsNull():
		return ""
	case v.Kind() == row.IsInt:
		return strconv.FormatInt(v.Int(), 10)
	}
	return string(v.Text())
}
