package join

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/star"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// The tables of the joins.
const (
	// leftTable and rightTable hold the row of each key of a table, as it is.
	leftTable, rightTable = "left", "right"
	// referrersTable holds, for each foreign key, a tree of the left rows by their primary keys.
	referrersTable = star.ReferrersTable
	// waitingTable holds, for each key of an interval join, a tree for each side with the records
	// that wait for matches; see type waiting. In intervalForm it also holds a log for each side;
	// see log.go.
	waitingTable = "waiting"
	// countsTable holds the counts of each key of an interval join, or rowStore.sizes.
	countsTable = "counts"
	// storedTable holds the rows of a regular join or a broadcast; see treeName.
	storedTable = "stored"
	// finalTable marks the keys in rightTable whose rows are final.
	finalTable = "final"
	// deferredTable has the time of each final change that waits, by join key, side and row key.
	// doubt.go describes its other entries.
	deferredTable = "deferred"
	// staleTable has, for each resting left row, a tree of the right rows that have changed since it met them.
	staleTable = "stale"
	// versionsTable has the history of the right table; see versions.
	versionsTable = "versions"
	// lookupsTable has a rowLookup by join key and left key.
	lookupsTable = "lookups"
)

// The values of State.Form. An interval join has intervalForm, which adds the logs of log.go. All
// other joins have firstForm.
const firstForm, intervalForm = 1, 2

var errCorrupt = step.Fatal(errors.New("a record in the state of a join is corrupt"))

// State describes the state of a join. The queue of package keyed holds records with envelopes.
type State struct {
	// Form is the version of the stored bytes.
	Form int `json:"form"`
	// Kind is one of the kinds in join.go, and Type is join.type. The kinds latest and asOf are lookups
	// for a stream. rowsLatest and rowsAsOf are the same for a left side that is a table (looksUpRows).
	Kind string `json:"kind"`
	Type string `json:"type"`
	// Ordered is true if records are processed in the order of their due times.
	Ordered bool `json:"ordered,omitempty"`
	// Lower and Upper are join.between in milliseconds.
	Lower int64 `json:"lower,omitempty"`
	Upper int64 `json:"upper,omitempty"`
	// Preload is join.preload.
	Preload bool `json:"preload,omitempty"`
	// Values describes the values of the left and the right side.
	Values [2]keyed.Values `json:"values"`
	// Select is join.select if the result is a table, whose stored rows were computed with it.
	Select string `json:"select,omitempty"`
	// Fields has the expressions of Select by name, for a regular join.
	Fields map[string]string `json:"fields,omitempty"`
	// File is true if the right side is the table of a file.
	File bool `json:"file,omitempty"`
	// On is join.on if the result is a table.
	On string `json:"on,omitempty"`
	// Broadcast is join.broadcast.
	Broadcast bool `json:"broadcast,omitempty"`
	// TTL is join.ttl in milliseconds, and 0 for forever.
	TTL [2]int64 `json:"ttl,omitzero"`
	// OfTable is true for each side of a regular join that is a table.
	OfTable [2]bool `json:"of_table,omitzero"`
	// FinalTTL is join.ttl for the final rows of a table whose other rows have no TTL.
	FinalTTL [2]int64 `json:"final_ttl,omitzero"`
	// FinalRows is true for a join of two tables whose rows can become final; see finalTable.
	FinalRows bool `json:"final_rows,omitempty"`
	// Rest is left_rest in milliseconds.
	Rest int64 `json:"left_rest,omitempty"`
	// DeadlineState describes the option final_at of a regular join.
	expiry.DeadlineState
	// Until has join.left_until and join.right_until. A binary without those options refuses to
	// restore a description that has this JSON member.
	Until [2]string `json:"until,omitzero"`
	// Time is join.time. History is join.history in milliseconds, and 0 for forever.
	Time    string `json:"time,omitempty"`
	History int64  `json:"history,omitempty"`
	// Picks is true if a lookup takes one match at most; see pick.go.
	Picks bool `json:"picks,omitempty"`
}

// makesTable reports whether the join's results can change later, and so form a table. Among
// regular joins, only an inner join of two streams just appends.
func (s *State) makesTable() bool {
	if s.Kind == regular {
		return s.Type != innerJoin || s.OfTable != [2]bool{}
	}
	return s.Kind == primaryKey || s.Kind == foreignKey || s.looksUpRows()
}

// expires reports whether a TTL or final_at removes stored rows.
func (s *State) expires() bool {
	return s.TTL != [2]int64{} || s.FinalTTL != [2]int64{} || s.HasDeadline()
}

// Forgets reports whether the results of expired rows leave the join's stored table of results,
// although its readers keep them. The stored table is then incomplete, so the compiler must not
// recompute a reader from it.
func (s *State) Forgets() bool { return s.makesTable() && s.expires() }

// Closes reports whether the join forgets records or rows once the watermark has passed them. It
// tells the compiler that a record behind the watermark would give wrong results here. That
// includes each join for which a record can be late, so that on_late applies (reportsLate).
func (s *State) Closes() bool {
	return s.reportsLate() || s.Kind == rowsAsOf || s.Ordered && s.expires()
}

// Recomputable reports whether the join's state can be computed again from the current rows of its
// input tables, as after an edit. The stream records that wait in a lookup do not count. The result
// is false for a join with at: as_of, which also needs earlier versions of the rows.
func (s *State) Recomputable() bool {
	if s.Kind == regular {
		return s.OfTable == [2]bool{true, true} && !s.expires()
	}
	return s.makesTable() && !s.looksUpRows() || s.Kind == latest
}

// keepsUnmatched reports whether a record of a side has a result without a match.
func (s *State) keepsUnmatched(side uint8) bool {
	return s.Type == fullJoin || s.Type == leftJoin && side == verb.Left || s.Type == rightJoin && side == verb.Right
}

// Waiting tells whether records wait for the watermark or for a match.
func (s *State) Waiting() ordering.Waiting { return ordering.Always.If(s.Ordered) }

// Sorting implements ordering.Sorter. sorts is true if the join sorts its input. inStep is true if
// each result has the key and the due time of its input record, so that the results are sorted too.
// An interval join is not in step. It may have stored records unsorted before an edit removed
// order: arrival, so a record can match a stored one with a later time.
func (s *State) Sorting() (sorts, inStep bool) {
	return s.Ordered, s.Kind == asOf && !s.Broadcast || s.Kind == primaryKey
}

// Tables implements verb.State.
func (s *State) Tables() []verb.TableSpec {
	return append(s.ownTables(), keyed.QueueTable(
		keyed.Input{Values: s.Values[verb.Left], Row: wrappedRow},
		keyed.Input{Values: s.Values[verb.Right], Row: wrappedRow}))
}

// ownTables returns the tables that this kind of join needs, apart from the queue of package keyed.
// A lookup by key stores only the right rows.
func (s *State) ownTables() []verb.TableSpec {
	right := []verb.TableSpec{{Name: rightTable, Render: s.renderRow(verb.Right)}}
	if s.FinalRows {
		right = append(right, verb.TableSpec{Name: finalTable, Hidden: true},
			verb.TableSpec{Name: deferredTable, Keys: verb.CompositeKeys, Hidden: true})
	}
	stored := []verb.TableSpec{treeTable(storedTable, s.appendStored)}
	if s.Rest > 0 {
		stored = append(stored, verb.TableSpec{Name: staleTable, Keys: verb.CompositeKeys, Hidden: true})
	}
	if s.Broadcast {
		return append(stored, verb.TableSpec{Name: countsTable, Hidden: true})
	}
	switch s.Kind {
	case regular:
		return stored
	case interval:
		// Unchecked saves hashing the key of each write; see verb.TableSpec for what that requires.
		records := treeTable(waitingTable, s.appendWaiting)
		records.Unchecked = true
		return []verb.TableSpec{records, {Name: countsTable, Hidden: true, Unchecked: true}}
	case rowsAsOf:
		return []verb.TableSpec{
			treeTable(versionsTable, s.appendVersion),
			{Name: lookupsTable, Keys: verb.CompositeKeys, Hidden: true},
		}
	case primaryKey:
		return append([]verb.TableSpec{{Name: leftTable, Render: s.renderRow(verb.Left)}}, right...)
	case foreignKey:
		return append([]verb.TableSpec{treeTable(referrersTable, s.appendReferrer)}, right...)
	}
	return right
}

// Compare implements verb.Comparer.
func (s *State) Compare(stored verb.State) verb.Comparison {
	return s.CompareIn(scriptnames.Terms{}, stored)
}

// CompareIn decides whether the join can continue from its stored state. Its messages name options
// in the given terms, which are those of SQL for a script.
func (s *State) CompareIn(terms scriptnames.Terms, stored verb.State) verb.Comparison {
	var c verb.Comparison
	switch was, ok := stored.(*State); {
	case !ok || was.Form != s.Form && was.Kind == s.Kind:
		c.Refusal = verb.UnknownFormat
	case was.Kind != s.Kind:
		c.Refusal = fmt.Sprintf("it was a join of the kind %q and is now one of the kind %q", was.Kind, s.Kind)
	case was.File != s.File:
		c.Refusal = "its table has changed between a topic and a file"
	case was.Broadcast != s.Broadcast:
		c.Refusal = terms.Option("join.broadcast") + " has changed"
	case was.OfTable != s.OfTable:
		c.Refusal = "one of its inputs has changed between a stream and a table"
	case was.Ordered != s.Ordered && s.Kind == regular:
		c.Refusal = "its results have gained or lost event time, through order or through an input"
	case was.Ordered != s.Ordered:
		c.Refusal = "one of its tables has gained or lost event time"
	default:
		c = s.compareArguments(was, terms)
		c.Warnings = append(c.Warnings, s.untilWarnings(was)...)
	}
	if was, ok := stored.(*State); ok && was.Rest > 0 && s.Rest == 0 && c.Refusal == "" {
		c.Refusal = "left_rest was removed, and stored rows may be resting; keep it, or in SQL keep a TTL such as '36500 d'"
	}
	return c
}

// compareArguments decides whether a join can continue from the state of one of the same kind,
// whose options may differ.
func (s *State) compareArguments(was *State, terms scriptnames.Terms) (c verb.Comparison) {
	switch refusal := s.DeadlineRefusal(was.DeadlineState, was.expires()); {
	case refusal != "":
		c.Refusal = refusal
	case s.Preload && !was.Preload:
		c.Refusal = "join.preload is new, and applies only to the first start of the table's source"
	// A lookup for a stream stores no results, so its type may change.
	case was.Type != s.Type && s.Kind != latest && s.Kind != asOf:
		c.Refusal = fmt.Sprintf("%s was %s and is now %s", terms.Option("join.type"), was.Type, s.Type)
	case was.Select != s.Select && !s.keepsResults(was):
		c.Refusal = outdatedRows(terms.Option("join.select"), was.selection(terms), s.selection(terms))
	case was.On != s.On:
		c.Refusal = outdatedRows(terms.Option("join.on"), was.On, s.On)
	case was.Time != s.Time:
		c.Refusal = outdatedRows(terms.Option("join.time"), was.Time, s.Time)
	case was.FinalRows && !s.FinalRows:
		c.Refusal = "its rows no longer become final, but it lacks those that did"
	case was.TTL != s.TTL || was.FinalTTL != s.FinalTTL:
		return s.compareTTL(was, terms.Option("join.ttl"))
	case was.Lower != s.Lower || was.Upper != s.Upper:
		return s.compareBetween(was, terms)
	}
	return c
}

// selection returns Select for a message. The joins of a SQL script only copy fields, so each entry
// is replaced by the name of its column in the script, if it has one.
func (s *State) selection(terms scriptnames.Terms) string {
	entries := strings.Split(s.Select, ", ")
	for i, entry := range entries {
		if field, _, _ := strings.Cut(entry, ": "); terms.Column(field) != field {
			entries[i] = terms.Column(field)
		}
	}
	return strings.Join(entries, ", ")
}

// outdatedRows is the refusal for a changed option that the stored results depend on.
func outdatedRows(option, was, is string) string {
	return fmt.Sprintf("%s was {%s} and is now {%s}, and the stored rows of its table would not change", option, was, is)
}

// keepsResults reports whether a regular join can keep its stored results after an edit of
// join.select. The edit may add, remove and reorder fields, but not change the expression of one.
// The result is false for a join that can be computed again from its tables. A recomputation is
// better there, because it also brings the existing results up to date with the new join.select.
func (s *State) keepsResults(was *State) bool {
	for name, before := range was.Fields {
		if now, ok := s.Fields[name]; ok && now != before {
			return false
		}
	}
	return was.Fields != nil && !was.Recomputable()
}

// compareBetween describes a change of join.between. The stored bytes stay valid: a waiting record
// keeps its timer, which intervalJoin.Timer postpones if the interval has grown.
func (s *State) compareBetween(was *State, terms scriptnames.Terms) (c verb.Comparison) {
	c.Notes = []string{fmt.Sprintf("%s was %s and is now %s, "+
		"for each pair whose later record is still to be processed",
		terms.Option("join.between"), was.between(), s.between())}
	if s.Type != innerJoin && (s.Lower > was.Lower || s.Upper < was.Upper) {
		c.Notes = append(c.Notes, "a waiting record without a match is not emitted before the end of its old interval")
	}
	if s.Lower < was.Lower || s.Upper > was.Upper {
		c.Warnings = []string{"the pairs that only the new " + terms.Option("join.between") + " allows are incomplete: " +
			"records whose old interval has ended are gone, and waiting records are not matched with each other again"}
	}
	return c
}

func (s *State) between() string {
	return fmt.Sprintf("[%v, %v]",
		duration.Format(time.Duration(s.Lower)*time.Millisecond), duration.Format(time.Duration(s.Upper)*time.Millisecond))
}

type renderFunc = func(verb.Entry, verb.GroupValues) (verb.Rendered, error)

func (s *State) renderRow(side int) renderFunc {
	return func(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
		text, err := s.Values[side].AppendJSON(nil, present(e.Value))
		return verb.Rendered{JSON: text}, err
	}
}

func treeTable(name string, appendEntry func([]byte, btree.Entry) ([]byte, error)) verb.TableSpec {
	return verb.TableSpec{Name: name, Keys: verb.CompositeKeys, Render: renderTree(appendEntry), Shown: btree.Shown(name)}
}

// renderTree shows a leaf of a tree as a list of its entries, and omits the other nodes.
func renderTree(appendEntry func([]byte, btree.Entry) ([]byte, error)) renderFunc {
	return func(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
		entries, err := btree.Leaf(e.Value)
		if err != nil || len(entries) == 0 {
			return verb.Rendered{}, err
		}
		text := []byte{'['}
		for _, entry := range entries {
			if text, err = appendEntry(text, entry); err != nil {
				return verb.Rendered{}, err
			}
			text = append(text, ',')
		}
		text[len(text)-1] = ']'
		return verb.Rendered{JSON: text}, nil
	}
}

// appendWaiting appends a waiting record of an interval join as JSON, for display.
func (s *State) appendWaiting(dst []byte, e btree.Entry) ([]byte, error) {
	w, err := readWaiting(e.Value, nil, nil)
	if err != nil {
		return nil, err
	}
	dst = fmt.Appendf(dst, `{"time":%q,`, eventtime.Format(w.record.Timestamp))
	if s.keepsUnmatched(w.record.Side) {
		dst = fmt.Appendf(dst, `"matched":%t,`, w.matched)
	}
	dst, err = s.Values[w.record.Side].AppendJSON(fmt.Appendf(dst, "%q:", sideNames[w.record.Side]), w.own.Value)
	return append(dst, '}'), err
}

// appendReferrer appends a left row of a foreign-key join as JSON, for display. Several
// foreign-key joins of one left table can run as a unit, called a star (see package star). Such a
// join stores only the key of the row.
func (s *State) appendReferrer(dst []byte, e btree.Entry) ([]byte, error) {
	dst, err := keyed.Values{Format: format.String.String()}.AppendJSON(append(dst, `{"key":`...), present(e.Key))
	if err != nil {
		return nil, err
	}
	if len(e.Value) == 0 && len(s.Values[verb.Left].Columns) > 0 { // a star stores only the key here
		return append(dst, '}'), nil
	}
	dst, err = s.Values[verb.Left].AppendJSON(append(dst, `,"left":`...), present(e.Value))
	return append(dst, '}'), err
}

// present returns stored, but replaces nil by an empty slice, because nil would mean a tombstone.
func present(stored []byte) []byte {
	if stored == nil {
		return []byte{}
	}
	return stored
}

// Requote replaces the text of each expression in the description. Before two descriptions are
// compared, this gives equivalent expressions the same text, so that they do not count as an edit.
func (s *State) Requote(replace func(string) string) {
	s.DeadlineState.Requote(replace)
	for _, text := range []*string{&s.On, &s.Time, &s.Until[verb.Left], &s.Until[verb.Right]} {
		*text = replace(*text)
	}
	for name, text := range s.Fields {
		s.Fields[name] = replace(text)
	}
}

// ListColumnsAs copies the text of join.select from other, a State whose results have the same
// columns. A mere difference in that text then does not count as an edit.
func (s *State) ListColumnsAs(other verb.State) { s.Select = other.(*State).Select }
