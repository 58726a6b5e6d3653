// Package top defines the verb top, which keeps the best rows of each key.
package top

import (
	"bytes"
	"errors"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

const (
	name    = "top"
	maxRows = 1000
	// A row may have maxRowBytes, and n rows may have maxListBytes. Both count the input value and
	// the results of by.
	maxRowBytes, maxListBytes = 1 << 20, 16 << 20
)

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: name, Form: verb.Section,
			Doc: "Keeps the best rows of each key, and emits them as the list top: when the window closes, " +
				"or without a window whenever the list changes. Over a table, the result is a table.",
			Keys: []verb.Property{
				{Name: "n", Required: true, Doc: "Number of rows in the list, from 1 to 1000."},
				{
					Name: "by", Form: verb.Strings, Required: true,
					Doc: "Expressions that rank the rows, each followed by asc (the default) or desc, " +
						"such as [revenue desc, name]. Nulls come last.",
				},
				{
					Name: "ties", Enum: []string{breakTies, rankTies, denseTies},
					Doc: "How rows with equal values of by are placed: 1, 2, 3 with row_number (the default), 1, " +
						"1, 3 with rank, or 1, 1, 2 with dense_rank. The list has the places up to n, and at most 1000 rows.",
				},
				{Name: "place_as", Doc: "Name of a new field for the place of each row that is an object."},
				{
					Name: "output", Enum: []string{listOutput, changesOutput},
					Doc: "What a change emits: the whole list (the default), " +
						"or with changes a stream of records with position and element, one for each position that " +
						"differs. The element of a position that is no longer filled is null.",
				},
				{
					Name: "until", Doc: "Expression for the event time, in epoch milliseconds, at which the list " +
						"of a record closes, such as the end of an auction. The list is then emitted and removed.",
				},
				latestProperty(),
			},
		},
		Options: []verb.Property{
			window.Property(), ordering.Property(), expiry.Property(), expiry.FinalProperty(), expiry.DeadlineProperty(),
		},
		Roles:      verb.Roles{name + ".latest": verb.RoleNone},
		Compile:    compileWithLatest,
		CarriesKey: true,
		NewState:   func() verb.State { return new(State) },
	}
}

// State describes the state.
//
// The table "rows" has a tree for each pane, or for each key if there is no window. Over a stream, it
// maps the rank of a row (see ranking.appendRank), its due time, its origin and a sequence number to
// the row as JSON. Each tree has a cell; see cellSize. Over a table, a tree maps the rank and
// appendIdentity of a row to the number of such rows (uvarint) and the row; see also rejectedTree.
// An operator that keeps the table of its results has no trees; see keeper.
type State struct {
	Form   int             `json:"form"`
	Window *window.Options `json:"window,omitempty"`
	// Table is true if the input is a table, and Timed is true if it has event time.
	Table bool `json:"table,omitempty"`
	Timed bool `json:"timed,omitempty"`
	// Input describes the input rows.
	Input keyed.Values `json:"input"`
	expiry.KeysState
	// Changes is true if the results depend on the previous list.
	Changes bool `json:"changes,omitempty"`
	// FinalRows is true if rows of the input can become final; see finalTable.
	FinalRows bool `json:"final_rows,omitempty"`
}

const rowsTable, listsTable = "rows", "lists"

var errCorrupt = step.Fatal(errors.New("a list of top in the state is corrupt"))

// Waiting tells whether records wait for the watermark.
func (s *State) Waiting() ordering.Waiting {
	if s.Window != nil || s.Table && s.Timed {
		return ordering.Always
	}
	return ordering.UnlessArrival.If(s.Timed)
}

// Sorting implements ordering.Sorter.
func (s *State) Sorting() (sorts, inStep bool) {
	if s.Window != nil {
		return s.Window.Ordered(), false
	}
	return s.Timed, true
}

// Tables implements verb.State.
func (s *State) Tables() []verb.TableSpec {
	rows := verb.TableSpec{Name: rowsTable, Keys: verb.CompositeKeys, Unchecked: true,
		Render: func(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
			if s.Table && inRejectedTree(e.Key) {
				return verb.Rendered{}, nil
			}
			text, err := s.renderRows(nil, e.Value)
			return verb.Rendered{JSON: text}, err
		}}
	queue := keyed.QueueTable(keyed.Input{Values: s.Input, Changes: s.Table})
	tables := []verb.TableSpec{queue, rows}
	switch {
	case s.Window != nil:
		rows.Render = s.Window.RenderByPane(s.renderRows)
		return append(s.Window.Tables(s.Input, renderCell), rows)
	case !s.Table:
		tables = append(tables, verb.TableSpec{Name: listsTable, Unchecked: true, Hidden: true})
	case s.FinalRows:
		tables = append(tables, verb.TableSpec{Name: finalTable, Keys: verb.CompositeKeys, Hidden: true})
	}
	if s.Table { // the description does not show top.latest
		tables = append(tables, latest.SavedTables()...)
	}
	return append(tables, s.ExpiryTables()...)
}

// Closes reports whether the operator has windows or keys that close with the watermark.
func (s *State) Closes() bool { return s.Window != nil || s.HasDeadline() && !s.Table }

// renderRows appends the rows in a node of a tree, and returns nil for an inner node.
func (s *State) renderRows(dst, node []byte) ([]byte, error) {
	entries, err := btree.Leaf(node)
	if err != nil || len(entries) == 0 {
		return nil, err
	}
	var rows [][]byte
	for _, e := range entries {
		count, text := uint64(1), e.Value
		if s.Table {
			if count, text, err = readCounted(e.Value); err != nil {
				return nil, err
			}
		}
		for range min(count, maxRows) {
			rows = append(rows, text)
		}
	}
	return append(append(append(dst, `{"candidates":[`...), bytes.Join(rows, []byte{','})...), "]}"...), nil
}

func compile(c *verb.Compiler) verb.Compiled {
	s := compileSettings(c)
	state := &State{
		Form: 1, Table: c.In.Table, Timed: c.In.Timed, Input: keyed.ValuesOf(&c.In),
		KeysState: s.ttl.State(), Changes: s.changes, FinalRows: c.In.Final,
	}
	columns := []verb.Column{{Name: name, Type: row.Any}}
	switch {
	case c.Args.Get(window.Option).Given():
		state.Window, columns = &window.Options{Spec: window.Compile(c)}, append(window.Columns(), columns...)
	case s.until != nil:
		state.Window = &window.Options{Spec: window.Deadlines(c, c.Args.Get(name).Get("until"))}
	case s.changes:
		columns = []verb.Column{{Name: PositionColumn, Type: row.Int}, {Name: ElementColumn, Type: row.Any}}
	}
	if state.Window != nil {
		state.Form = state.Window.Form()
		ordering.RefuseForWindow(c)
	} else if state.Table {
		ordering.RefuseForTable(c)
	}
	arrival := ordering.OnArrival(c)
	order := pace.ByLife
	if state.Table {
		order = pace.ByTime
	}
	return verb.Compiled{
		Output: &verb.Output{Format: format.Row, Columns: columns}, State: state, Time: s.ttl.TimeUse(),
		ReportsLate: state.Closes(), Tables: verb.Changes, MakesTable: state.Table && !s.changes,
		Arrival: arrival, Supersedes: true, MakesFinal: s.final,
		Traits: verb.Traits{Label: "top-N", Results: verb.Rankings, Pace: s.ttl.Pace(order)},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			r, err := newRanking(ctx, s, state.Input)
			if err != nil {
				return nil, err
			}
			return state.operator(ctx, r, arrival)
		},
	}
}

func (s *State) operator(ctx *verb.Context, r *ranking, arrival bool) (verb.Operator, error) {
	switch {
	case r.until != nil:
		return window.NewUntil(ctx, *r.until, &lists{ranking: r, slack: r.n})
	case s.Window != nil:
		return window.New(ctx, *s.Window, &lists{ranking: r, slack: r.n})
	case s.Table:
		return newRetracting(s, r)
	}
	cells, err := ctx.Table(listsTable)
	if err != nil {
		return nil, err
	}
	options := keyed.Options{Ordered: s.Timed && !arrival, Arrival: arrival}
	if ctx.RowKeys != "" {
		return keyed.New(ctx, options, newKeeper(s, r, cells))
	}

	h := &running{lists: lists{ranking: r}, cells: cells}
	if !s.Expires {
		return keyed.New(ctx, options, h)
	}
	keys, err := expiry.Open(ctx, r.ttl)
	if err != nil {
		return nil, err
	}
	options.Estimates = r.ttl.Estimated()
	return keyed.New(ctx, options, &expiring{running: h, keys: keys})
}
