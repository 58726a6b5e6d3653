package top

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A top whose rows go into a table can keep that table: it has each old row, so it emits the changes
// itself. Its state is then one entry of listsTable for each key. The entry has the number of rows in
// one byte, and then the candidates, worst first. Most records are thus refused by the first one.

// maxKeptRows is the greatest n for such an entry, which each record of its key reads.
const maxKeptRows = 100

// CanKeepTable reports whether an operator with this state and these stored arguments can keep a table.
// That table has each element with Changes, and otherwise the only row of each list.
func (s *State) CanKeepTable(args map[string]string) bool {
	if s.Window != nil || s.Table || s.Expires || len(s.Input.Columns) == 0 {
		return false
	}

	_, hasPlaces := args[name+".place_as"]
	hasTies := cmp.Or(args[name+".ties"], breakTies) != breakTies
	n, err := strconv.Atoi(args[name+".n"])
	return err == nil && !hasPlaces && !hasTies && (n == 1 || s.Changes && n <= maxKeptRows)
}

// tableCodec writes the rows of the table. An expression that takes a row out of a list normalizes it.
func (s *State) tableCodec() *packed.Codec {
	return packed.NewCodec(s.Input.Writer().Schema(), !s.Changes)
}

// candidate is a row of a list. It is stored as three fields with their lengths.
type candidate struct {
	// rank ends with the due time, and row is packed.
	rank, origin, row []byte
}

func (c *candidate) append(dst []byte) []byte {
	return btree.AppendField(btree.AppendField(btree.AppendField(dst, c.rank), c.origin), c.row)
}

// read sets c to the first candidate of a list, and returns the others.
func (c *candidate) read(list []byte) (rest []byte, err error) {
	var ok bool
	c.rank, rest, _ = btree.Cut(list) // after a failure, the last call fails too
	c.origin, rest, _ = btree.Cut(rest)
	if c.row, rest, ok = btree.Cut(rest); !ok {
		return nil, errCorrupt
	}
	return rest, nil
}

func (c *candidate) beats(other *candidate) bool {
	order := bytes.Compare(c.rank, other.rank)
	return order < 0 || order == 0 && bytes.Compare(c.origin, other.origin) < 0
}

// keeper is the handler for a stream whose table the operator keeps.
type keeper struct {
	*ranking
	table verb.Table
	keys  keyWriter
	// written is true for each of verb.Context.NetColumns. It is nil if the readers need every update.
	written []bool
	// open and updates are the work that Finish completes.
	open    *openLists
	updates []update
	// offered has the rank and the origin of the record.
	offered candidate
	// These are scratch memory.
	before, after []byte
}

func newKeeper(s *State, r *ranking, table verb.Table) *keeper {
	h := &keeper{ranking: r, table: table, open: newOpenLists(s.tableCodec())}
	h.keys.kind = RowKeys(r.ctx.RowKeys)
	if r.ctx.NetColumns != nil {
		for _, c := range r.values.Schema().Columns {
			h.written = append(h.written, slices.Contains(r.ctx.NetColumns, c.Name))
		}
	}
	return h
}

// Ahead implements step.Ahead.
func (h *keeper) Ahead(records []record.Record) int { return h.table.Warm(records, h.ctx.Group) }

// Timer implements keyed.Handler. The handler sets no timers.
func (*keeper) Timer(*keyed.Call, []byte) error { return errCorrupt }

// Record implements keyed.Handler.
func (h *keeper) Record(c *keyed.Call, r *record.Record) error {
	if r.Value == nil {
		return nil
	}
	if err := h.values.CheckFinite(r.Value); err != nil {
		return err
	}

	rank, err := h.appendRank(h.offered.rank[:0], r)
	if err != nil {
		return err
	}

	h.offered.rank = record.AppendTime(rank, c.Time)
	h.offered.origin = c.Origin(h.offered.origin[:0])
	return step.Fatal(h.offer(c, r))
}

// offer puts the row of r into the list of its key, unless the list is full of better rows.
func (h *keeper) offer(c *keyed.Call, r *record.Record) error {
	used := len(h.open.memory)
	l, err := h.openList(c)
	if err != nil {
		return err
	}
	if l == nil || l.count == h.n {
		h.ctx.Notices.Add(notice.TopCut, 1)
	}
	if l == nil {
		return nil
	}

	beaten, err := h.open.countBeaten(l, &h.offered)
	if err != nil || l.count-beaten >= h.n {
		return err
	}

	row := h.open.addRow(&h.offered, r)
	size := h.addUpdates(l, r, row, l.count-beaten+1)
	l.insert(row, beaten, h.n)
	if c.Defer(size + len(h.open.memory) - used) {
		return nil
	}
	return h.Finish(c)
}

// openList returns the list of the key. It returns nil for a stored list that refuses the offered row.
func (h *keeper) openList(c *keyed.Call) (*openList, error) {
	i, place := h.open.index.Find(c.Key)
	if i >= 0 {
		return &h.open.lists[i], nil
	}

	entry, _, err := h.table.Get(c.Group, c.Key)
	if err != nil {
		return nil, err
	}
	if len(entry) > 0 && int(entry[0]) == h.n {
		var worst candidate
		if _, err := worst.read(entry[1:]); err != nil || !h.offered.beats(&worst) {
			return nil, err
		}
	}

	i = h.open.open(place, c.Group, c.Key, entry)
	return &h.open.lists[i], nil
}

// Finish implements keyed.Finisher.
func (h *keeper) Finish(c *keyed.Call) error {
	if err := h.mergeUpdates(); err != nil {
		return step.Fatal(err)
	}
	if err := h.emitUpdates(c); err != nil {
		return step.Fatal(err)
	}

	clear(h.updates)
	h.updates = h.updates[:0]
	return step.Fatal(h.open.store(h.table))
}
