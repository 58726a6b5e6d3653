package window

import (
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Pane identifies the records of a key that count in the windows First to Last. Both numbers are 0
// for a session.
type Pane struct {
	Group       record.KeyGroup
	Key         []byte
	First, Last int64
}

// AppendName appends the bytes that identify the pane among those of its key: First (varint) and
// Last - First (uvarint). The name of one pane is never a prefix of another's.
func (p *Pane) AppendName(dst []byte) []byte {
	return binary.AppendUvarint(binary.AppendVarint(dst, p.First), uint64(p.Last-p.First))
}

// appendKey appends the key of the pane in the table of cells.
func (p *Pane) appendKey(dst []byte) []byte { return p.AppendName(verb.AppendKey(dst, p.Key, nil)) }

// Contents is what a verb keeps in windows. Each pane has a cell, which is a small value. Contents
// keeps anything large in tables of its own. No method may keep the pane or the cell that it is
// given. Errors other than those of Read and Result must be marked by step.Fatal.
type Contents interface {
	// EmptySize returns the length of an empty cell, which consists of zeros.
	EmptySize() int
	// Read evaluates a record that is not a tombstone, and changes no state.
	Read(c *keyed.Call, r *record.Record) error
	// Add adds the record of the last Read to a pane. It changes cell in place and returns nil, or
	// returns a replacement.
	Add(p *Pane, cell []byte) (replacement []byte, err error)
	// Seal tells that a pane gets no more records and is about to be merged with others. It is only
	// called if [Options.Merges] is true.
	Seal(p *Pane, cell []byte) error
	// Move adds the pane from to the pane to, whose cell it changes as Add does. It removes whatever
	// belongs to from besides its cell. It is only called for cumulative windows.
	Move(to *Pane, cell []byte, from *Pane, fromCell []byte) (replacement []byte, err error)
	// Merge adds a pane to the next result.
	Merge(p *Pane, cell []byte) error
	// Result returns the row of the panes merged since the last Result, in the memory of c.Batch.
	Result(c *keyed.Call, start, end int64) ([]byte, error)
	// Drop removes whatever belongs to a pane besides its cell.
	Drop(p *Pane, cell []byte) error
}

// RowEmitter is a Contents whose windows have several results. Its Result only prepares them.
// store.emit tests for this interface, and otherwise emits the one row that Result returns.
type RowEmitter interface {
	// EmitRows emits those results with the event time at.
	EmitRows(c *keyed.Call, at int64) error
}

// Options describe a windowed operator.
type Options struct {
	Spec
	// Provisional emits a row for each record and window instead of one when the window closes.
	Provisional bool `json:"provisional,omitempty"`
}

// Merges reports whether a result is made of several panes.
func (o *Options) Merges() bool { return o.Hopping() && !o.Provisional }

// Form returns the version of the stored bytes. It is 2 for hopping windows that merge panes,
// because they store the panes of a key together in one entry, called a pack; see pack.go.
func (o *Options) Form() int {
	if o.Merges() {
		return 2
	}
	return 1
}

// Ordered reports whether the operator buffers its input records and processes them by due time.
// Sessions need that order because a key keeps only one open session. Provisional rows need it
// because each shows the records up to its own, and would otherwise depend on the order of arrival.
func (o *Options) Ordered() bool { return o.Sessions() || o.Provisional }

// New returns the operator. Its state must include [Options.Tables].
func New(ctx *verb.Context, o Options, contents Contents) (verb.Operator, error) {
	s, err := openStore(ctx, contents)
	if err != nil {
		return nil, err
	}
	var handler keyed.Handler
	switch {
	case o.Sessions():
		handler, err = newSessions(s, o)
	case o.Cumulative() && !o.Provisional:
		h := &cumulative{}
		h.fixed, err = newFixed(s, o)
		handler = h
	case o.Merges():
		handler, err = newPacked(s, o)
	default:
		// These are tumbling windows, and any fixed windows with provisional rows. For provisional
		// rows, each window has a pane of its own, so there is nothing to merge.
		handler, err = newFixed(s, o)
	}
	if err != nil {
		return nil, err
	}
	// NewValues: no result is a copy of an input record, so queued records need no internal headers.
	return keyed.New(ctx, keyed.Options{Ordered: o.Ordered(), NewValues: true}, handler)
}

// store keeps the cells of the panes that still get records.
type store struct {
	ctx       *verb.Context
	contents  Contents
	cells     verb.Table
	emptySize int
	// gap is that of sessions, and otherwise 0.
	gap int64
	// longestWait is used only with the option until (until.go). Each record then computes the end of
	// its window, and the window has no known start. longestWait is the longest time so far from a
	// record to that end. admit takes it as the window's length, to decide whether it is partial.
	longestWait int64
	// pane is the current pane, and key is its key in cells.
	pane Pane
	key  []byte
}

func openStore(ctx *verb.Context, contents Contents) (store, error) {
	cells, err := ctx.Table(cellsTable)
	return store{ctx: ctx, contents: contents, cells: cells, emptySize: contents.EmptySize()}, err
}

// choose selects the current pane.
func (s *store) choose(c *keyed.Call, first, last int64) {
	s.pane.Group, s.pane.Key, s.pane.First, s.pane.Last = c.Group, c.Key, first, last
	s.key = s.pane.appendKey(s.key[:0])
}

// add adds the record that the contents have read to the pane, whose cell has the given key. It
// reports whether the pane is new.
func (s *store) add(key []byte) (created bool, err error) {
	cell, found, err := s.cells.Upsert(s.pane.Group, key, s.emptySize)
	if err != nil {
		return false, step.Fatal(err)
	}
	replacement, err := s.contents.Add(&s.pane, cell)
	if err == nil && replacement != nil {
		err = step.Fatal(s.cells.Put(s.pane.Group, key, replacement))
	}
	return !found, err
}

// cell returns the cell of the pane, which must exist.
func (s *store) cell() ([]byte, error) {
	cell, found, err := s.cells.Get(s.pane.Group, s.key)
	if err == nil && !found {
		err = errCorrupt
	}
	return cell, step.Fatal(err)
}

// merge adds the pane to the next result.
func (s *store) merge() error {
	cell, err := s.cell()
	if err != nil {
		return err
	}
	return s.contents.Merge(&s.pane, cell)
}

// remove removes the pane. If merge is true, the pane goes into the next result first.
func (s *store) remove(merge bool) error {
	cell, err := s.cell()
	if err == nil && merge {
		err = s.contents.Merge(&s.pane, cell)
	}
	if err == nil {
		err = s.contents.Drop(&s.pane, cell)
	}
	if err != nil {
		return err
	}
	return step.Fatal(s.cells.Delete(s.pane.Group, s.key))
}

// emit emits the result of the merged panes for the window [start, end). at becomes its event time.
// Nothing is emitted if the source has skipped records of the window; see cutoff.go. Result must
// be called even then, or the merged panes would become part of the next result.
func (s *store) emit(c *keyed.Call, start, end, at int64) error {
	value, err := s.contents.Result(c, start, end)
	if err != nil {
		return fmt.Errorf("key %q, window %s: %w", c.Key, describe(start, end), err)
	}
	if !s.admit(c, start, end) {
		return nil
	}
	if rows, ok := s.contents.(RowEmitter); ok {
		return rows.EmitRows(c, at)
	}
	c.Emit(value, at)
	return nil
}

// emitProvisional emits the pane after r was added to it. A row that cannot be made goes to
// on_error without failing the call, because the rows of the record's other windows are valid.
func (s *store) emitProvisional(c *keyed.Call, r *record.Record, start, end int64) error {
	if err := s.merge(); err != nil {
		return err
	}
	if err := s.emit(c, start, end, c.Time); err != nil {
		return step.Fatal(step.Refuse(s.ctx.Reject, r, err))
	}
	return nil
}

func describe(start, end int64) string {
	return "[" + eventtime.Format(start) + ", " + eventtime.Format(end) + ")"
}

// openTree opens a table that holds B+ trees.
func openTree(ctx *verb.Context, name string) (*btree.Tree, error) {
	table, err := ctx.Table(name)
	return btree.New(table), err
}
