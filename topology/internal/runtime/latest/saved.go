package latest

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/keylist"
	"github.com/weirstream/weir/topology/verb"
)

// After an edit, this step may get all rows of its input table again, from a scan of that table's
// state. That is a backfill. It replaces the values of the rows, but must not change which of them
// counts as the last.
//
// So the restore saves the position of each row in that order, called its place. It is saved under
// the row's key and its origin, which identifies the row in the input. The scanned row with that
// origin takes the place back. The places that are left at the end of the scan are deleted.
//
// savedTable has the saved places, and savedListTable lists their keys, so that the remaining ones
// can be deleted. Both have entries only in a checkpoint that was taken during a backfill, and only
// from version 2 of the backfill's stored format on (backfill.SecondVersion).
const savedTable, savedListTable = "saved_places", "saved_places_list"

// sweepPlaces is the most places that one call of Advance deletes.
const sweepPlaces = 1024

// SavedTables describes the tables that New opens itself.
func SavedTables() []verb.TableSpec {
	return []verb.TableSpec{
		{Name: savedTable, Keys: verb.CompositeKeys, Hidden: true},
		keylist.CompositeTable(savedListTable),
	}
}

// savedPlaces has the saved places of one subtask.
type savedPlaces struct {
	table verb.Table
	names *keylist.List
}

func openSaved(ctx *verb.Context) (s savedPlaces, err error) {
	if s.table, err = ctx.Table(savedTable); err != nil {
		return s, err
	}
	s.names, err = keylist.Open(ctx, savedListTable)
	return s, err
}

// take removes and returns the place of a row of the key of c.
func (s savedPlaces) take(c *keyed.Call, origin []byte) (p place, found bool, err error) {
	if s.names.Len() == 0 {
		return p, false, nil
	}

	name := verb.AppendKey(nil, c.Key, origin)
	stored, found, err := s.table.Get(c.Group, name)
	if err != nil || !found {
		return p, false, err
	}

	p = readPlace(stored)
	return p, true, s.table.Delete(c.Group, name)
}

// sweep deletes some of the places.
func (s savedPlaces) sweep() error {
	left := sweepPlaces
	return s.names.Take(func(group record.KeyGroup, name []byte) (bool, error) {
		left--
		return left > 0, s.table.Delete(group, name)
	})
}

// Advance implements verb.Timed. It holds the watermark back while places are saved, so that the
// backfill does not end before they are deleted.
func (o *operator) Advance(w record.Watermark, b *record.Batch) (verb.Progress, error) {
	p, err := o.Operator.Advance(w, b)
	if err != nil || o.saved.names.Len() == 0 {
		return p, err
	}
	// Scanned rows may yet take their places while the scan runs (Loading). In a step that sorts
	// its input, they then wait in its queue until the watermark has passed record.Beginning.
	if p.Watermark.Loading || o.sorts() && p.Watermark.Time <= record.Beginning {
		p.Watermark = record.NoWatermark()
		return p, nil
	}

	p.Watermark, p.More = record.NoWatermark(), true
	p.Fired++ // tells the subtask that the state has changed and needs a checkpoint
	return p, o.saved.sweep()
}

// PlacesIn finds the places to save in a stored entry. They are in a key's index, the tree that
// orders its rows (rows.go). The entry must come from WalkMerged, which merges an index into one
// root node. PlacesIn calls visit with each place and its name, which consists of the row's key and
// origin. It also finds the places that an unfinished backfill has saved.
func PlacesIn(e verb.Entry, visit func(name, place []byte) error) error {
	if e.Table == savedTable {
		return visit(e.Key, e.Value)
	}
	found, root := inIndex(e)
	if !found {
		return nil
	}

	key, _, _ := verb.SplitKey(e.Key)
	entries, err := btree.Leaf(e.Value)
	// Each origin is saved once. Rows without an origin cannot be recognized again, and are
	// skipped.
	seen := map[string]bool{"": true}
	for _, entry := range entries {
		row, ok := readOrderEntry(entry)
		if !ok && root { // the only row of a key has no entry in the order
			row, ok = readVersionEntry(entry)
		}
		if !ok || seen[string(row.origin)] {
			continue
		}

		seen[string(row.origin)] = true
		if err := visit(verb.AppendKey(nil, key, row.origin), row.append(nil)); err != nil {
			return err
		}
	}
	return err
}

// OutdatedIn finds the changes that wait in a stored entry of the step's input queue. The index does
// not reflect them yet, so the stored places of their rows are outdated. It calls visit with the name
// of each such place. A waiting row from a backfill's scan is not a change, and is skipped.
func OutdatedIn(e verb.Entry, visit func(name []byte)) error {
	return keyed.Pending(e, func(_ int64, r *record.Record) {
		if r != nil && r.Partition != change.ScannedPartition {
			visit(verb.AppendKey(nil, r.Key, takeTag(r).origin))
		}
	})
}

// Saver makes the entries of SavedTables during a restore.
type Saver struct {
	names  *keylist.Writer
	groups int
	emit   func(verb.Entry) error
}

// NewSaver returns a Saver for a number of key groups.
func NewSaver(groups int, emit func(verb.Entry) error) *Saver {
	return &Saver{keylist.NewWriter(savedListTable), groups, emit}
}

// Save saves a result of PlacesIn.
func (s *Saver) Save(name, place []byte) error {
	key, _, _ := verb.SplitKey(name)
	group := record.GroupOf(key, s.groups)
	if err := s.emit(verb.Entry{Table: savedTable, Group: group, Key: name, Value: place}); err != nil {
		return err
	}
	return s.names.Push(group, name, s.emit)
}

// Finish emits the remaining entries.
func (s *Saver) Finish() error { return s.names.Finish(s.emit) }
