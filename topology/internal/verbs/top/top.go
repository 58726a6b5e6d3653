// Package top defines the verb top, which keeps the best rows of each key, such as the three
// largest orders of each shop. SQL's ROW_NUMBER, RANK and DENSE_RANK run as a top.
//
// The best rows of a key are its list. The rank of a row is the values of top.by, encoded as bytes
// that sort best first. A list is stored in one of two forms: as a B+ tree ordered by rank, or
// packed into a single entry of the state. There are four handlers:
//
//	keeper      a stream with packed lists, for top.output: rows without ties
//	running     any other stream without a window
//	lists       the contents of a window, or of a list with top.until
//	retracting  a table, where a row can be taken back and a worse one moves up
//
// With top.output: rows, each ranked row is a result with its own key. That key ends with a number,
// the row's slot; see slots.go.
//
// # Terms
//
//	position  The index of a row in its list, from 1.
//	place     The number that top.ties gives a row. Tied rows share a place, but not a position.
//	term      One expression of top.by, or its encoded value within a rank.
//	text      A row as JSON, which is how trees store it.
//	listing   The copy of a list in memory, from which results are made (result.go).
//	cell      A small entry beside the tree of a stream's list, with its size and cutoff (stream.go).
//	cutoff    The first bytes of the tree key of the best row that a list has discarded. A worse
//	          row is refused without reading the tree.
//	close     A list with a window or top.until closes: it is emitted once, and then removed.
//	change    A record of a table, with the old and the new row; see package change.
//	move      A change whose old row stays in the list, under the key of another position.
//
// ../../compile/doc.go defines the other terms.
package top

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/args"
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
	name = "top"
	// maxRows is the greatest n. It also limits a list with ties, unless places.byBytes is set.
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
						"1, 3 with rank, or 1, 1, 2 with dense_rank. The list has the places up to n, " +
						"and at most 1000 rows, or 32 MiB with output: rows.",
				},
				{Name: "place_as", Doc: "Name of a new field for the place of each row that is an object."},
				{
					Name: "output", Enum: []string{listOutput, changesOutput, rowsOutput},
					Doc: "What a change emits: the whole list (the default), " +
						"or with changes a stream of records with position and element, one for each position that " +
						"differs. The element of a position that is no longer filled is null. " +
						"With rows, each changed row is a record with the fields of the input, or a tombstone. " +
						"If a list can have several rows, the key must be a list, and each row adds a number to it.",
				},
				{
					Name: rowKeyOption, Enum: []string{slotKeys, positionKeys}, Changeable: true,
					Doc: "The number that output: rows adds to the key. With slot (the default), a row keeps its " +
						"number while it is in the list. With position, the number is its position from 1.",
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
		Roles:      verb.Roles{name + ".latest": verb.RoleNone, name + "." + rowKeyOption: verb.RoleTiming},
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
// appendIdentity of a row to the result of latest.AppendCounted; see also rejectedTree.
// With Packed, there are no trees; see packed_list.go.
type State struct {
	// Form is the version of the stored bytes. Window is nil unless the lists close, by a window or
	// by top.until.
	Form   int             `json:"form"`
	Window *window.Options `json:"window,omitempty"`
	// Table is true if the input is a table, and Timed is true if it has event time.
	Table bool `json:"table,omitempty"`
	Timed bool `json:"timed,omitempty"`
	// Input describes the input rows.
	Input keyed.Values `json:"input"`
	expiry.KeysState
	// Changes is true for top.output: changes, whose results depend on the previous list.
	Changes bool `json:"changes,omitempty"`
	// FinalRows is true if rows of the input can become final; see finalTable.
	FinalRows bool `json:"final_rows,omitempty"`
	// Rows is true for top.output: rows without Window. The fields below it are set only with Rows.
	// Several is true if a list can have more than one row. Slots is true if those rows keep their
	// keys when their positions change; see slots.go.
	Rows    bool `json:"rows,omitempty"`
	Several bool `json:"several,omitempty"`
	Slots   bool `json:"slots,omitempty"`
	// Packed is true if each list is one entry.
	Packed bool `json:"packed,omitempty"`
	// Latest is true for top.latest over a stream. The list of a key then has one row, and each
	// record replaces that row regardless of its rank.
	Latest bool `json:"latest,omitempty"`
	// ByOffset is true if top.by reads the Kafka offset, as it does in a top that keeps the last
	// row of each key by time. EditsAsAggregate recognizes such a top by it.
	ByOffset bool `json:"by_offset,omitempty"`
}

// EmitRows makes s describe top.output: rows. ties is true if rows can share a place, and places if
// the results have a column for it. A list is packed only over a stream, without ties and places,
// and if it is short.
func (s *State) EmitRows(n int, ties, places bool) {
	s.Rows, s.Changes = true, false
	s.Several = n > 1 || ties
	s.Packed = !s.Table && !ties && !places && n <= maxPackedRows
}

const rowsTable, listsTable = "rows", "lists"

var errCorrupt = step.Fatal(errors.New("a list of top in the state is corrupt"))

// Waiting tells whether records wait for the watermark. They always do in lists that close, and
// over a table with event time. In a stream with event time, they do unless the operator has order:
// arrival.
func (s *State) Waiting() ordering.Waiting {
	if s.Window != nil || s.Table && s.Timed {
		return ordering.Always
	}
	return ordering.UnlessArrival.If(s.Timed)
}

// Sorting implements ordering.Sorter. sorts is true if the input is buffered until the watermark
// has passed. inStep is true if each result has the key and the due time of its input record. That
// is not so for a list that closes, with Latest, whose results can get another time, or with
// Several, whose results get a number added to their key.
func (s *State) Sorting() (sorts, inStep bool) {
	if s.Window != nil {
		return s.Window.Ordered(), false
	}
	return s.Timed, !s.Latest && !s.Several
}

// Tables implements verb.State. Which tables exist depends on the handler. listsTable has the
// packed lists, or else the cells of a stream without a window.
func (s *State) Tables() []verb.TableSpec {
	rows := verb.TableSpec{Name: rowsTable, Keys: verb.CompositeKeys, Unchecked: true, Shown: btree.Shown(rowsTable),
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
	case s.Packed:
		tables[1] = verb.TableSpec{Name: listsTable, Unchecked: true, Render: s.renderPacked}
	case !s.Table:
		tables = append(tables, verb.TableSpec{Name: listsTable, Unchecked: true, Hidden: true})
	case s.FinalRows:
		tables = append(tables, verb.TableSpec{Name: finalTable, Keys: verb.CompositeKeys, Hidden: true})
	}
	if s.Several && !s.Packed {
		tables = append(tables, verb.TableSpec{Name: slotsTable, Unchecked: true, Hidden: true})
	}
	// An operator with top.latest over a table needs these tables, and its State looks like that of
	// any other top over a table.
	if s.Table {
		tables = append(tables, latest.SavedTables()...)
	}
	return append(tables, s.ExpiryTables()...)
}

// Closes reports whether the operator has windows or keys that close with the watermark, so that a
// record can be late. A key closes if the operator has a deadline, which is the option final_at.
// That does not count over a table, whose changes are never late.
func (s *State) Closes() bool { return s.Window != nil || s.HasDeadline() && !s.Table }

// renderRows appends the rows in a node of a tree for "weir state", and returns nil for an inner
// node. Over a table, an entry stands for a number of equal rows, which are shown one by one, up
// to maxRows of them.
func (s *State) renderRows(dst, node []byte) ([]byte, error) {
	entries, err := btree.Leaf(node)
	if err != nil || len(entries) == 0 {
		return nil, err
	}
	var rows [][]byte
	for _, e := range entries {
		count, text := uint64(1), e.Value
		if s.Table {
			if count, text, err = latest.ReadCounted(e); err != nil {
				return nil, err
			}
		}
		for range min(count, maxRows) {
			rows = append(rows, text)
		}
	}
	return appendCandidates(dst, rows), nil
}

func appendCandidates(dst []byte, rows [][]byte) []byte {
	return append(append(append(dst, `{"candidates":[`...), bytes.Join(rows, []byte{','})...), "]}"...)
}

// describeRows returns the text that says what the operator does, without top.row_key, which
// affects no stored row.
func describeRows(all verb.Arg) string {
	all.Items = slices.Clone(all.Items)
	for i, a := range all.Items {
		all.Items[i].Items = slices.DeleteFunc(slices.Clone(a.Items), func(a verb.Arg) bool { return a.Name == rowKeyOption })
	}
	return args.Describe(name, all)
}

// order returns the order in which an operator with a TTL must process a backlog, so that keys
// expire as they would have with live input. pace.Order explains the three values.
func (s *State) order() pace.Order {
	switch {
	case s.Table:
		return pace.ByTime
	case s.Latest:
		return pace.ByArrival
	}
	return pace.AnyBetweenExpiries
}

// compile compiles a top, except for the cases of top.latest that compileWithLatest handles itself.
func compile(c *verb.Compiler) verb.Compiled {
	s := compileSettings(c)
	state := &State{
		Form: 1, Table: c.In.Table, Timed: c.In.Timed, Input: keyed.ValuesOf(&c.In),
		KeysState: s.ttl.State(), Changes: s.changes, FinalRows: c.In.Final,
	}
	switch {
	case c.Args.Get(window.Option).Given():
		state.Window = &window.Options{Spec: window.Compile(c)}
	case s.until != nil:
		state.Window = &window.Options{Spec: window.Deadlines(c, c.Args.Get(name).Get("until"))}
	case s.asRows:
		state.EmitRows(s.n, s.shared, s.placeField != nil)
		state.Slots, state.Latest = s.keepsSlots, s.latest
		state.ByOffset = slices.ContainsFunc(s.terms, term.readsOffset)
	}
	if state.Window != nil {
		state.Form = state.Window.Form()
		ordering.RefuseForWindow(c)
	} else if state.Table {
		ordering.RefuseForTable(c)
	}
	// With output: rows, the operator may have order: on_demand. The compiler then decides whether
	// it sorts, depending on what its readers need.
	onDemand := s.asRows && ordering.OnDemand(c.Args.Items)
	arrival := !onDemand && ordering.OnArrival(c)
	compiled := verb.Compiled{
		Output: s.output(c), State: state, Time: s.ttl.TimeUse(),
		ReportsLate: state.Closes(), Tables: verb.Changes, MakesTable: state.Table && !s.changes,
		Arrival: arrival, Supersedes: true, MakesFinal: s.final,
		Traits: verb.Traits{Label: "top-N", Results: verb.Rankings, Pace: s.ttl.Pace(state.order())},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			r, err := newRanking(ctx, s, state)
			if err != nil {
				return nil, err
			}
			return state.operator(ctx, r, arrival)
		},
	}
	// CanLend lets the table of the results use the packed lists in place of its own copy of the
	// rows. Lists that expire cannot serve for that, because the table may keep their rows longer.
	compiled.Traits.Ranked = verb.Ranked{
		Rows: s.asRows, Numbered: s.several, CanLend: state.Packed && !state.Expires, Latest: s.latest,
		ByPosition: s.several && !s.keepsSlots, OnlyRekeys: state.Table && s.onlyRekeys(),
	}
	// Only if a list has several rows as separate results do their keys get a number. KeyMeans
	// describes those new keys, and Does omits top.row_key, which chooses the number.
	if s.several {
		compiled.Does, compiled.KeyMeans = describeRows(c.Args), RowKeyMeans(cmp.Or(c.In.Made["key"], "key"))
	}
	return compiled
}

// output describes the results.
func (s *settings) output(c *verb.Compiler) *verb.Output {
	columns := []verb.Column{{Name: ListColumn, Type: row.Any}}
	switch {
	case s.asRows:
		columns = rowColumns(c)
	case s.changes:
		columns = []verb.Column{{Name: PositionColumn, Type: row.Int}, {Name: ElementColumn, Type: row.Any}}
	case c.Args.Get(window.Option).Given():
		columns = append(window.Columns(), columns...)
	}
	return &verb.Output{Format: format.Row, Columns: columns}
}

// operator chooses among the handlers that the package comment lists. The handler of a stream is
// wrapped in expiring if its keys expire. arrival is true for order: arrival.
func (s *State) operator(ctx *verb.Context, r *ranking, arrival bool) (verb.Operator, error) {
	switch {
	case r.until != nil:
		return window.NewUntil(ctx, *r.until, closingLists(r))
	case s.Window != nil:
		return window.New(ctx, *s.Window, closingLists(r))
	case s.Table:
		return newRetracting(s, r)
	}
	cells, err := ctx.Table(listsTable)
	if err != nil {
		return nil, err
	}
	options := keyed.Options{Ordered: s.Timed && !arrival, Arrival: arrival}
	var h streamHandler = &running{lists: lists{ranking: r}, cells: cells}
	if s.Packed {
		h = newKeeper(r, cells)
	}
	if !s.Expires {
		return keyed.New(ctx, options, h)
	}
	keys, err := expiry.Open(ctx, r.ttl)
	if err != nil {
		return nil, err
	}
	options.Estimates = r.ttl.Estimated()
	return keyed.New(ctx, options, &expiring{streamHandler: h, ranking: r, keys: keys})
}
