// Package scriptnames translates between the steps of a SQL job and the views, tables and columns of
// its script. Messages and commands use it. No stored state depends on it.
package scriptnames

import (
	"regexp"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/sql/types"
)

// Names describes the steps of a job. It is nil for a job without a script, whose steps keep their names.
type Names struct {
	// Items has the sources, operators and sinks by name.
	Items map[string]Item
	// Mixed is true if a pipeline file defines some of them.
	Mixed bool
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
	// Columns has the SQL for each field whose name is generated.
	Columns map[string]string
}

// KeyColumn is one part of a key.
type KeyColumn struct {
	// Name is that of the column, and Member its name in a key that is stored as an object.
	Name, Member string
	Type         types.Type
}

// Of returns the item that a step belongs to.
func (n *Names) Of(step string) Item {
	if n == nil {
		return Item{View: step}
	}

	owner := stepname.Owner(step)
	if item, ok := n.Items[owner]; ok {
		return item
	}
	if view, ok := n.formerView(owner); ok {
		return Item{View: view}
	}
	return Item{View: step}
}

// generated matches the name of an operator that a script defines: a view, and roles after hyphens.
var generated = regexp.MustCompile(`^\w+(-\w+)+$`)

// formerView returns the view of an operator that only a checkpoint has, which stores no more than its name.
func (n *Names) formerView(operator string) (view string, ok bool) {
	for _, item := range n.Items {
		if len(item.View) > len(view) && strings.HasPrefix(operator, item.View+"-") {
			view = item.View
		}
	}
	if view == "" && !n.Mixed && generated.MatchString(operator) {
		view, _, _ = strings.Cut(operator, "-")
	}
	return view, view != ""
}

// View returns the view or the table of a step.
func (n *Names) View(step string) string { return n.Of(step).View }

// Key returns the columns in the key of a step, or nil if they are unknown.
func (n *Names) Key(step string) []KeyColumn {
	item := n.Of(step)
	if step == stepname.Owner(step)+stepname.Rows || item.Key == nil {
		return item.RowKey
	}
	return item.Key
}

// Column returns a field of a step as the script has it.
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

// mention matches a flag with its value, a quoted text, or a word that may be the name of a step.
var mention = regexp.MustCompile(`--\S+|"[^"]*"|\B'[^']*'\B|\w[\w-]*(\.(rows|order|merge|sequence|sorted)\b)*`)

// Reword replaces the names of steps and of generated fields in a message. The values of flags stay.
func (n *Names) Reword(message string) string {
	if n == nil {
		return message
	}

	return mention.ReplaceAllStringFunc(message, func(word string) string {
		if _, ok := n.Items[stepname.Owner(word)]; ok {
			return n.Step(word)
		}
		for _, item := range n.Items {
			if column, ok := item.Columns[word]; ok {
				return column
			}
		}
		return word
	})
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

// Part returns words for a step or one of its fields within its view, such as "GROUP BY, column total".
// It is empty for a table.
func (n *Names) Part(step, field string) string {
	clause := n.Of(step).Clause
	if field == "" {
		return clause
	}
	return strings.TrimPrefix(clause+", column "+n.Column(step, field), ", ")
}
