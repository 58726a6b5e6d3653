// Package scriptnames translates between the steps of a SQL job and the views, tables and columns of
// its script. Messages and commands use it. A checkpoint stores only the Place of each operator.
//
// A script is compiled to the sources, operators and sinks of a pipeline, which are called items
// here. One view can need several items. A column is a name in the script, and a field is its name
// in the records. The compiler generates the names of some fields, which a message should not show.
package scriptnames

import (
	"regexp"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/stepname"
)

// Names describes the steps of a job. It is nil for a job without a script, whose steps keep their names.
type Names struct {
	// Items has the sources, operators and sinks by name.
	Items map[string]Item
	// Tables has the tables with a PRIMARY KEY, by the names of their sinks.
	Tables map[string]*Table
	// File is the name of the script, or that of the pipeline file that contains it.
	File string
	// former has the places that a checkpoint has stored, by the name of the operator. They
	// describe the operators that an edit has removed from the script; see WithFormer.
	former map[string]Place
}

// Place is the part of an Item that a checkpoint stores.
type Place struct {
	View   string `json:"view"`
	Clause string `json:"clause,omitempty"`
}

// Item is a source, an operator or a sink.
type Item struct {
	// View is the view or the table whose statement defines the item. An INSERT has the name of its table.
	View string
	// Clause is the part of the query that the item computes, such as GROUP BY. It may be empty.
	Clause string
	// Key is the key of the item's own state, and RowKey that of the table of its results. Each is nil
	// if it is unknown.
	Key, RowKey []KeyColumn
	// OneKey is true if the key of the item's own state has no columns, so that all records share
	// one key.
	OneKey bool
	// Columns has the SQL for each field whose name is generated. InputColumns is the same for the
	// fields of a join that the item reads.
	Columns, InputColumns map[string]string
	// Carried is set if the item passes columns on in generated fields, as a join does. It has the
	// column of each such field with its table, as in o.id.
	Carried map[string]string
	// Broadcast is true for a join that has no key, because each subtask has a copy of its table.
	Broadcast bool
	// Line is the line of the item in Names.File. It is 0 for an item that the script does not define.
	Line int
	// Fields has the origin of each field that the item computes.
	Fields map[string]Origin
	// Summary is zero unless the item holds the state of its clause.
	Summary Summary
}

// Summary tells a reader what a clause stores, for how long, and when it writes its results.
type Summary struct {
	Stores, Lifetime, Writes string
	// Outer is LEFT, RIGHT or FULL for an outer join. Unmatched tells what becomes of a row without
	// a match there.
	Outer, Unmatched string
}

// Origin is the part of a script that a field comes from.
type Origin struct {
	// Column is empty for a value without a name, such as an aggregate that only HAVING reads.
	Column string
	Line   int
}

// KeyColumn is one part of a key.
type KeyColumn struct {
	// Name is that of the column, and Member its name in a key that is stored as an object.
	Name, Member string
	Type         types.Type
}

// Of returns the item that a step belongs to. Without a script, or for an unknown step, the item
// has only View, which is the name of the step.
func (n *Names) Of(step string) Item {
	if n == nil {
		return Item{View: step}
	}

	if item, ok := n.find(step); ok {
		return item
	}
	return Item{View: step}
}

// find looks for the operator, source or sink that owns a step: in the script, and then among the
// removed operators.
func (n *Names) find(step string) (Item, bool) {
	owner := stepname.Owner(step)
	if item, ok := n.Items[owner]; ok {
		return item, true
	}
	place, ok := n.former[owner]
	return Item{View: place.View, Clause: place.Clause}, ok
}

// Places returns the places for a checkpoint to store. It leaves out an item that has the name of
// its view, because Of falls back to that name.
func (n *Names) Places() map[string]Place {
	if n == nil {
		return nil
	}

	places := map[string]Place{}
	for name, item := range n.Items {
		if item.View != name {
			places[name] = Place{item.View, item.Clause}
		}
	}
	return places
}

// WithFormer returns names that also cover removed operators. places is the result of Places in a
// checkpoint. A checkpoint with plan version 0 has no places, so the view of a removed step is
// unknown then.
func (n *Names) WithFormer(places map[string]Place) *Names {
	if n == nil {
		return nil
	}
	return &Names{Items: n.Items, Tables: n.Tables, File: n.File, former: places}
}

// View returns the view or the table of a step.
func (n *Names) View(step string) string { return n.Of(step).View }

// Has reports whether the current script defines an item that belongs to the view or the table of
// that name.
func (n *Names) Has(view string) bool {
	for _, item := range n.Items {
		if item.View == view {
			return true
		}
	}
	return false
}

// Key returns the columns in the key of a step, or nil if they are unknown. The step NAME.rows
// stores the results of the item NAME, so it has the item's RowKey. RowKey is also the fallback for
// an item whose Key is nil.
func (n *Names) Key(step string) []KeyColumn {
	item := n.Of(step)
	if step == stepname.Owner(step)+stepname.Rows || item.Key == nil {
		return item.RowKey
	}
	return item.Key
}

// Column returns the name, or the SQL text, by which the script refers to a field of a step.
func (n *Names) Column(step, field string) string {
	if n == nil {
		return field
	}
	if column, ok := n.Of(step).Columns[field]; ok {
		return column
	}

	// A generated name has a column or a function before the dollar sign.
	if name, _, _ := strings.Cut(field, "$"); name != "" {
		return name
	}
	return field
}

// Step returns words for a step, such as "the GROUP BY of totals".
func (n *Names) Step(step string) string {
	item := n.Of(step)
	if item.Clause == "" {
		return item.View
	}
	return "the " + item.Clause + " of " + item.View
}

// Subject returns the same words as the method Step. In a job without a script, it returns
// "operator NAME".
func (n *Names) Subject(step string) string {
	if n == nil {
		return "operator " + step
	}
	return n.Step(step)
}

var plainWord = regexp.MustCompile(`^\w[\w.-]*$`)

// Flag returns the name for a step in a command that Weir prints. That is its view, unless a shell or
// a list of names would split it.
func (n *Names) Flag(step string) string {
	if view := n.View(step); plainWord.MatchString(view) {
		return view
	}
	return step
}

// Part returns words for a step or one of its fields within its view, such as "GROUP BY, column
// total". It is empty if field is empty and the step computes no clause, as with the source of a
// table.
func (n *Names) Part(step, field string) string {
	clause := n.Of(step).Clause
	if field == "" {
		return clause
	}
	return strings.TrimPrefix(clause+", column "+n.Column(step, field), ", ")
}
