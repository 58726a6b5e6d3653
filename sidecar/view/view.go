package view

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// View is the keyed state of one checkpoint or savepoint. Any goroutine may use it. The caller must
// protect a checkpoint from garbage collection while its view is in use.
type View struct {
	Origin
	blueprint *topology.Blueprint
	// graph is the current pipeline, which supplies the types of the keys.
	graph *topology.Graph
	// groups is the number of key groups.
	groups int
	state  state
}

// state reads the entries of a checkpoint or savepoint.
type state interface {
	// keys returns the entries of an operator with the given tables. The caller calls done after its
	// last read.
	keys(ctx context.Context, operator string, tables []verb.TableSpec) (entries keyed, done func(), err error)
	// scans calls the function each once for every part of an operator's state. A part has all
	// tables of some key groups. dir may be used for temporary files.
	scans(ctx context.Context, operator, dir string, each func(scan) error) error
}

// keyed finds entries of one operator.
type keyed interface {
	Get(ctx context.Context, table string, group record.KeyGroup, key []byte) (value []byte, found bool, err error)
	// Scan visits the entries of a key group whose keys begin with prefix, in order. The prefix is
	// that of a record key in a table with verb.CompositeKeys, and empty with verb.MixedKeys.
	Scan(
		ctx context.Context, table string, group record.KeyGroup, prefix []byte, visit func(key, value []byte) error,
	) error
}

// scan iterates over a table, sorted by key group and key.
type scan func(ctx context.Context, table string) iter.Seq2[statestore.Entry, error]

// OfCheckpoint returns a view of the checkpoint m, which is read through files.
func OfCheckpoint(m *checkpoint.Manifest, files Files, g *topology.Graph, logger *slog.Logger) (*View, error) {
	return ofManifest(m, &manifestState{manifest: m, files: files, logger: logger}, g)
}

func ofManifest(m *checkpoint.Manifest, s state, g *topology.Graph) (*View, error) {
	v := &View{Origin: Origin{Checkpoint: m.Checkpoint, Taken: m.Created}, graph: g, groups: m.Groups, state: s}
	return v, v.describe([]byte(m.Plan))
}

// Files gives access to the files of checkpoints.
type Files interface {
	statestore.Files
	statestore.Fetcher
}

// OfSavepoint returns a view of a savepoint.
func OfSavepoint(s *checkpoint.Saved, g *topology.Graph) (*View, error) {
	v := &View{
		Origin: Origin{Checkpoint: s.Checkpoint, Savepoint: s.Name, Taken: s.Taken}, graph: g, groups: s.Groups,
		state: savedState{s},
	}
	return v, v.describe(s.Plan)
}

// describe parses the stored plan, and selects the variant of the pipeline that fits that plan. A
// script can have several, such as with different orders of its joins; see topology.GraphFor.
func (v *View) describe(plan []byte) (err error) {
	v.graph = topology.GraphFor(v.graph, plan)
	if v.blueprint, err = topology.ParseBlueprint(plan); err != nil {
		return fmt.Errorf("%s: %w", v.Origin, err)
	}
	return nil
}

// Operators returns the names of the operators with state, in pipeline order. A step that runs
// twice, once for sorted input, has a second name for that copy.
func (v *View) Operators() []string {
	var names []string
	for _, o := range v.blueprint.Operators {
		if o.HasState() {
			names = append(names, o.Name)
		}
		if o.HasState() && o.Copied {
			names = append(names, o.Name+stepname.Sorted)
		}
	}
	return names
}

// Check fails with *OperatorError if one of the operators keeps no state, and with
// *blueprint.UnknownVerbError if this binary cannot read its state.
func (v *View) Check(operators ...string) error {
	for _, name := range operators {
		if _, err := v.reader(name); err != nil {
			return err
		}
	}
	return nil
}

func (v *View) hasState(name string) bool { return slices.Contains(v.Operators(), name) }

// storedAs returns the step under whose name the entries of a step are stored. Equal steps share
// one state, so that may be another step.
func (v *View) storedAs(step string) string {
	if o := v.blueprint.Operator(step); o != nil && o.SameAs != "" {
		return o.SameAs
	}
	return step
}

// WithStages replaces each name by those under which the operator, source or view keeps state, such as
// totals.order and totals. A name without any state stays, so that Check can report it.
func (v *View) WithStages(names []string) (all []string) {
	for _, name := range names {
		own := v.stepsOf(name)
		if len(own) == 0 {
			own = []string{name}
		}
		all = append(all, slices.DeleteFunc(own, func(o string) bool { return slices.Contains(all, o) })...)
	}
	return all
}

// reader returns the reader of an operator or a view. If a name has no state of its own but a stage
// Rows, as a source table does, it stands for that stage.
func (v *View) reader(name string) (*reader, error) {
	name = v.resolve(name)
	if !v.hasState(name) && v.hasState(name+stepname.Rows) {
		name += stepname.Rows
	}
	o := v.blueprint.Operator(name)
	if o == nil || !o.HasState() {
		return nil, &OperatorError{
			Operator: name, Stateless: o != nil, Known: v.Operators(), From: v.Origin, views: v.views(),
		}
	}
	// The state is incomplete during its own recomputation, and during that of a table from which
	// it is made (Mirrors).
	if work := v.blueprint.Backfill; work.Computes(o.Name) || slices.ContainsFunc(o.Mirrors, work.Computes) {
		return nil, fmt.Errorf("%s in %s: %w", v.names().Subject(name), v.Origin, ErrBackfilling)
	}
	described, err := v.graph.StoredState(o)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", v.Origin, err)
	}

	step := *o
	step.Name = name // which differs for a sorted copy
	return newReader(v, &step, topology.ShownTables(v.blueprint, name, described)), nil
}

// Get returns an operator's state for one key. key is a string without quotes, or any other value
// as JSON. In a SQL job, operator may be a view, and key a list or an object of its columns.
// If there is nothing to show, the error is an *OperatorError, *KeyError or *AbsentError.
func (v *View) Get(ctx context.Context, operator, key string) (row *Row, err error) {
	err = v.GetEach(ctx, operator, []string{key}, func(_ int, found *Row) error {
		if row = found; row == nil {
			return v.Absent(operator, key)
		}
		return nil
	})
	return row, err
}

// GetEach reads an operator's state for several keys. It calls visit with the index of each key and
// its row, which is nil if the operator keeps nothing for the key. The row is valid until the next
// call of visit.
func (v *View) GetEach(ctx context.Context, operator string, keys []string, visit func(i int, row *Row) error) error {
	resolved := v.resolve(operator)
	f, err := v.finder(ctx, resolved)
	if err != nil {
		return err
	}
	defer f.close()

	// If the caller has named a SQL view, generated field names are replaced by their SQL. If it has
	// named a step, the stored names stay, because clients may rely on them.
	if resolved != operator {
		visit = v.showingFormulas(resolved, visit)
	}
	for i, key := range keys {
		row, err := f.find(ctx, key)
		if err == nil {
			err = visit(i, row)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Absent returns the error of Get for a key for which an operator keeps nothing.
func (v *View) Absent(operator, key string) *AbsentError {
	absent := &AbsentError{Operator: operator, Key: key, From: v.Origin}
	operator = v.resolve(operator)
	absent.ofView = operator != absent.Operator
	for _, step := range []string{operator + stepname.Rows, operator} {
		// The message names the columns of the first of these steps that has state and a SQL key.
		if key := v.columnKeyOf(step); v.hasState(step) && key.columns != nil && absent.columns == "" {
			absent.columns = key.String()
		}
	}
	if v.hasState(operator + stepname.Order) {
		absent.buffer = operator + stepname.Order
	}
	return absent
}

// KeyedBy describes the key of an operator for people: its columns in a SQL job, and otherwise its
// expression. It returns "" if neither is known.
func (v *View) KeyedBy(operator string) string {
	if columns := v.Absent(operator, "").columns; columns != "" {
		return columns
	}
	r, err := v.reader(v.resolve(operator))
	switch {
	case err != nil:
		return ""
	case v.names().Of(r.row.Operator).OneKey:
		return noColumn
	}
	return r.keyedBy
}

// Dump calls visit for each entry of an operator. The row is valid until visit returns. Entries are
// sorted by subtask, table, key group and key. dir is a directory that does not exist yet. The
// state of a checkpoint is restored there, one subtask at a time.
func (v *View) Dump(ctx context.Context, operator, dir string, visit func(*Row) error) error {
	r, err := v.reader(operator)
	if err != nil {
		return err
	}
	return v.shownState().scans(ctx, v.storedAs(r.row.Operator), dir, func(s scan) error { return r.dump(ctx, s, visit) })
}
