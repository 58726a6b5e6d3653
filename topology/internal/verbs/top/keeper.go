package top

import (
	"slices"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// keeper is the handler for a stream whose lists are each packed into one entry; see
// packed_list.go. It applies the records of a batch to decoded lists in memory. Finish then emits
// the changed rows, and stores each list once.
type keeper struct {
	*ranking
	table verb.Table
	// written tells, for each column, whether it reaches a sink that writes only net changes, that
	// is, the last version of each row in a checkpoint. It is nil if the readers need every update.
	written []bool
	// open and updates are the work that Finish completes.
	open    *openLists
	updates []update
	// offered has the rank and the origin of the record.
	offered candidate
	// These are scratch memory.
	before, after []byte
}

// newKeeper returns a keeper whose codec does not normalize, and so leaves the members of an object
// in their order.
func newKeeper(r *ranking, table verb.Table) *keeper {
	h := &keeper{ranking: r, table: table, open: newOpenLists(packed.NewCodec(r.ctx.Output, false))}
	if r.ctx.NetColumns != nil {
		for _, c := range r.values.Schema().Columns {
			h.written = append(h.written, slices.Contains(r.ctx.NetColumns, c.Name))
		}
	}
	return h
}

// Ahead implements step.Ahead.
func (h *keeper) Ahead(records []record.Record) int { return h.table.Warm(records, h.ctx.Group) }

// Timer implements keyed.Handler for the timers that an edit sets. renumberTag follows an edit of
// top.row_key, and load then does all the work. For stage.ResendTag, the rows of the list are
// emitted again.
func (h *keeper) Timer(c *keyed.Call, tag []byte) error {
	entry, err := h.load(c)
	if err == nil && len(entry) > 0 && string(tag) == stage.ResendTag {
		err = h.resend(c, entry)
	}
	return step.Fatal(err)
}

// Record implements keyed.Handler.
func (h *keeper) Record(c *keyed.Call, r *record.Record) error {
	if r.Value == nil {
		return nil
	}
	if err := h.Read(c, r); err != nil {
		return err
	}
	return h.apply(c, r)
}

// Read implements streamHandler. With top.latest, the row gets no rank, and so beats any other.
func (h *keeper) Read(c *keyed.Call, r *record.Record) error {
	if err := h.values.CheckFinite(r.Value); err != nil || h.latest {
		return err
	}

	rank, err := h.appendRank(h.offered.rank[:0], r)
	if err != nil {
		return err
	}

	h.offered.rank = record.AppendTime(rank, c.Time)
	h.offered.origin = c.Origin(h.offered.origin[:0])
	return nil
}

func (h *keeper) apply(c *keyed.Call, r *record.Record) error { return step.Fatal(h.offer(c, r)) }

// expire removes the list of the key. With h.final, it first tells the readers that each row of the
// list is final, which means that it stays in the results and can no longer change.
func (h *keeper) expire(c *keyed.Call) error {
	if h.final {
		entry, _, err := h.table.Get(c.Group, c.Key)
		if err != nil {
			return err
		}

		count, _, _ := cutEntry(entry)
		// A key that was converted from a former last-row aggregate (former.go) may have a timer
		// but no list. Its row must become final too.
		for i := range max(count, 1) {
			h.writer.sendFinal(c, i+1)
		}
	}
	return h.table.Delete(c.Group, c.Key)
}

// offer puts the row of r into the list of its key, unless the list is full of better rows.
func (h *keeper) offer(c *keyed.Call, r *record.Record) error {
	used := len(h.open.memory)
	l, err := h.openList(c)
	if err != nil {
		return err
	}
	// The list is full, so either this row or the worst one is discarded. top.latest replaces its
	// row by design, which is not counted.
	if !h.latest && (l == nil || l.count == h.n) {
		h.ctx.Notices.Add(notice.TopCut, 1)
	}
	if l == nil {
		return nil
	}

	beaten, err := h.open.countBeaten(l, &h.offered)
	if err != nil || l.count-beaten >= h.n {
		return err
	}
	if h.isOvertaken(l, r) {
		return h.Finish(c) // the open list refers to the key of r
	}

	row := h.open.addRow(&h.offered, r)
	size := h.addUpdates(l, r, row, l.count-beaten+1)
	l.insert(row, beaten, h.n)
	// sendPositions makes its results no earlier than this, so that they follow those they replace.
	l.slots.changed = max(l.slots.changed, c.Time)
	// If the results carry their old rows, Finish may wait for further records, and merge updates.
	// Defer reports whether r stays valid until then. It gets the memory that this record has added.
	if h.ctx.OldRows && c.Defer(size+len(h.open.memory)-used) {
		return nil
	}
	return h.Finish(c)
}

// isOvertaken reports whether a later record of r's partition has already replaced the row of the key.
// Otherwise it gives the offered row the marks of the key. A row of top.latest needs no origin, so it
// stores the marks in that place. countBeaten must have decoded the row of l.
func (h *keeper) isOvertaken(l *openList, r *record.Record) (overtaken bool) {
	if h.ctx.Positions == nil {
		return false
	}

	var marks []byte
	if l.count > 0 {
		marks = h.open.rows[l.rowAt(1)].origin
	}
	h.offered.origin, overtaken = h.ctx.Positions.Of(r).Advance(h.offered.origin[:0], marks)
	return overtaken
}

// openList returns the list of the key. It returns nil for a stored list that refuses the offered row.
func (h *keeper) openList(c *keyed.Call) (*openList, error) {
	i, place := h.open.index.Find(c.Key)
	if i >= 0 {
		return &h.open.lists[i], nil
	}

	entry, err := h.load(c)
	if err != nil {
		return nil, err
	}
	if count, _, candidates := cutEntry(entry); count == h.n {
		var worst candidate
		if _, err := worst.read(candidates); err != nil || !h.offered.beats(&worst) {
			return nil, err
		}
	}
	return h.open.open(place, c.Group, c.Key, entry)
}

// load returns the entry of the key. An edit of top.row_key can switch the keys of the results from
// slots, which stay with a row, to positions. If the entry is from before such an edit, load first
// emits the rows whose key changes, and stores the entry without its slots.
func (h *keeper) load(c *keyed.Call) ([]byte, error) {
	entry, _, err := h.table.Get(c.Group, c.Key)
	// Only an entry with stored slots needs renumbering, and only if rows are keyed by position.
	if err != nil || h.keepsSlots || len(entry) == 0 || entry[0]&slottedFlag == 0 {
		return entry, err
	}

	l, err := readPackedList(entry)
	if err != nil {
		return nil, err
	}
	h.beginList()
	for _, stored := range l.rows {
		if h.after, err = h.open.codec.AppendJSON(h.after[:0], stored.row); err != nil {
			return nil, err
		}
		h.addToList(nil, h.after)
	}

	h.list.slots, l.slots = l.slots, slotting{}
	if err := h.sendPositions(c); err != nil {
		return nil, err
	}
	entry = l.encode()
	return entry, h.table.Put(c.Group, c.Key, entry)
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
