package view

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
)

// columnKey makes the keys of a step of a SQL job from the values of their columns. It uses SQL's
// evaluator, so a date or a decimal gets the text that the job has stored.
type columnKey struct {
	columns []scriptnames.KeyColumn
	// forms has a program for each form in which a step may store its key. They are compiled at the first use.
	forms []*expression.Program
	frame *expression.Frame
}

// String lists the columns.
func (k *columnKey) String() string {
	var names []string
	for _, c := range k.columns {
		names = append(names, c.Name+" "+c.Type.String())
	}
	return "(" + strings.Join(names, ", ") + ")"
}

// parse returns the keys that a text may stand for. It returns none if the text does not fit the columns.
func (k *columnKey) parse(text string) (keys [][]byte) {
	values := k.values(text)
	if len(values) == 0 {
		return nil
	}
	if k.frame == nil {
		k.compile()
	}

	fields := map[string]json.RawMessage{}
	for i, value := range values {
		fields[partField(i)] = value
	}
	object, err := json.Marshal(fields)
	if err != nil {
		return nil
	}

	k.frame.Load(&record.Record{Value: object})
	for _, form := range k.forms {
		if key, err := k.key(form); err == nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// key evaluates a form on the loaded values. A string is its own key, and any other value has its
// canonical text.
func (k *columnKey) key(form *expression.Program) ([]byte, error) {
	v, err := form.Eval(k.frame)
	if err != nil {
		return nil, err
	}
	if text, ok := v.Go().(string); ok && form.Type() == row.String {
		return []byte(text), nil
	}
	return v.AppendCanonical(nil)
}

// values returns a JSON value for each column. text is a list, an object, or the value of the only
// column. It returns nil if text does not fit the columns.
func (k *columnKey) values(text string) (list []json.RawMessage) {
	if json.Unmarshal([]byte(text), &list) == nil && len(list) == len(k.columns) {
		return list
	}

	var members map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &members) == nil && members != nil {
		return k.inOrder(members)
	}
	if len(k.columns) == 1 && list == nil {
		return []json.RawMessage{lazyjson.AppendQuoted(nil, []byte(text))}
	}
	return nil
}

// inOrder returns the members in the order of the columns, or nil unless they have just those
// names.
func (k *columnKey) inOrder(members map[string]json.RawMessage) (list []json.RawMessage) {
	if len(members) != len(k.columns) {
		return nil
	}

	for _, c := range k.columns {
		value, ok := members[c.Name]
		if !ok {
			return nil
		}
		list = append(list, value)
	}
	return list
}

// partField names the field in which parse passes the value of column i to the programs.
func partField(i int) string { return fmt.Sprint("part", i) }

// compile sets k.forms and k.frame. It does not know which form the step uses, so it compiles all:
// the values as a list, two kinds of object with names, and for a single column the value itself
// and its text. A lookup tries each resulting key.
func (k *columnKey) compile() {
	var parts, members []string
	for i, c := range k.columns {
		part := expr.New(expr.Field, partField(i), c.Type).FullText()
		parts = append(parts, part)
		members = append(members, expr.StringLiteral(c.Member).FullText(), part)
	}

	named := "(" + strings.Join(members, ", ") + ")"
	forms := []string{"ROW(" + strings.Join(parts, ", ") + ")", "NAMED_ROW" + named, "KEY_OBJECT" + named}
	if len(parts) == 1 {
		forms = append(forms, parts[0], "CAST("+parts[0]+" AS STRING)")
	}

	scope := expression.NewScope(format.Shape{Format: format.JSON})
	for _, form := range forms {
		// A form that the types rule out is not that of the step.
		if p, err := scope.Compile("sql(" + strconv.Quote(form) + ")"); err == nil {
			k.forms = append(k.forms, p)
		}
	}
	k.frame = scope.Frame(func(int32) string { return "" })
}
