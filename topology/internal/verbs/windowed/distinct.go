package windowed

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"

	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// An aggregate such as count_distinct must remember the distinct values of a window. They can be
// too many for its accumulator, so they are stored in trees of their own. The unit of storage is
// the pane: the records of a key that count in the same windows. A pane is sealed once it can get
// no further record.

// The names of a field's tables are these prefixes and the name of the field.
const distinctPrefix, unionPrefix = "distinct.", "union."

// The first byte of a key in the trees. The value itself follows plainKey. The SHA-256 hash of a
// value of more than maxPlain bytes follows hashedKey. Nothing follows sizeKey and totalKey.
const (
	sizeKey byte = iota
	plainKey
	hashedKey
	totalKey
)

const maxPlain = 64

var errCorrupt = step.Fatal(errors.New("a window of an aggregate in the state is corrupt"))

// distinct keeps the values of one count_distinct field, or those of another aggregate of distinct
// values, such as a sum.
//
// Each pane has a tree whose keys are its values. Only for a sum or a variance does an entry also
// have a payload, the number itself; see total.go. Counts of panes cannot be added, so hopping
// windows also keep the union of each key's sealed panes. That tree maps a value to the last window
// in which it counts (varint), and sizeKey to the number of values (varint). So the work for a
// value does not grow with the number of windows in which it counts.
type distinct struct {
	// column is the index of the field among the aggregates.
	column int
	// union is nil unless results are merged from several panes.
	panes, union *btree.Tree
	// inResult is the number of values in the window whose result is being computed; see
	// beginResult.
	inResult int64
	// name and key are scratch memory.
	name, key []byte
	// total is nil for count_distinct.
	total *total
}

func openDistinct(ctx *verb.Context, column int, c accumulate.Column, merges bool) (*distinct, error) {
	table, err := ctx.Table(distinctPrefix + c.Name)
	d := &distinct{column: column, panes: btree.New(table)}
	if err == nil && merges {
		table, err = ctx.Table(unionPrefix + c.Name)
		d.union = btree.New(table)
	}
	if err == nil && c.Function.FoldsDistinct() {
		d.total, err = newTotal(c)
	}
	return d, err
}

// choose selects the trees of a pane and of its key.
func (d *distinct) choose(p *window.Pane) {
	d.name = p.AppendName(d.name[:0])
	d.panes.SelectKey(p.Group, p.Key, d.name)
	if d.union != nil {
		d.union.SelectKey(p.Group, p.Key, nil)
	}
}

// add adds a value to a pane, and reports whether it is new there.
func (d *distinct) add(p *window.Pane, value, payload []byte) (added bool, err error) {
	if len(value) > maxPlain {
		sum := sha256.Sum256(value)
		d.key = append(append(d.key[:0], hashedKey), sum[:]...)
	} else {
		d.key = append(append(d.key[:0], plainKey), value...)
	}
	d.choose(p)
	var at btree.Place
	if err := d.panes.Locate(&at, d.key); err != nil || at.Value != nil {
		return false, err
	}
	return true, d.panes.PutAt(&at, payload)
}

// inUnion returns the number that the union has for key.
func (d *distinct) inUnion(key []byte) (n int64, found bool, err error) {
	stored, found, err := d.union.Get(key)
	if err != nil || !found {
		return 0, false, err
	}
	n, size := binary.Varint(stored)
	if size <= 0 {
		return 0, false, errCorrupt
	}
	return n, true, nil
}

// resize changes the stored size of the union by delta, and stores its running sum or variance, if
// it has one (d.total). An empty union keeps neither entry.
func (d *distinct) resize(delta int64) error {
	key := []byte{sizeKey}
	size, _, err := d.inUnion(key)
	if err != nil || delta == 0 {
		return err
	}
	if err := d.total.store(d.union, size+delta); err != nil {
		return err
	}
	if size+delta == 0 {
		return d.union.Delete(key)
	}
	return d.union.Put(btree.Entry{Key: key, Value: binary.AppendVarint(nil, size+delta)})
}

// seal adds the values of a pane to the union. Each value then counts at least up to p.Last, the
// last window of the pane. A value that already counts that long stays as it is.
func (d *distinct) seal(p *window.Pane) error {
	d.choose(p)
	if err := d.total.load(d.union); err != nil {
		return err
	}
	var added int64
	last := binary.AppendVarint(nil, p.Last)
	err := d.panes.Scan(nil, func(e btree.Entry) (bool, error) {
		until, found, err := d.inUnion(e.Key)
		if err != nil || found && until >= p.Last {
			return true, err
		}
		if !found {
			added++
			if err := d.total.add(e.Value, 1); err != nil {
				return false, err
			}
		}
		return true, d.union.Put(btree.Entry{Key: e.Key, Value: last})
	})
	if err != nil {
		return err
	}
	return d.resize(added)
}

// beginResult is called with the first pane of a window whose result is being computed. It saves
// the size and the total of the union for that result, because both change when the window's
// finished panes are dropped.
func (d *distinct) beginResult(p *window.Pane) (err error) {
	if d.union != nil {
		d.choose(p)
		d.inResult, _, err = d.inUnion([]byte{sizeKey})
		err = cmp.Or(err, d.total.beginResult(d.union))
	}
	return err
}

// drop removes the values of a pane. They leave the union unless a later pane has them too.
func (d *distinct) drop(p *window.Pane) error {
	d.choose(p)
	if d.union != nil {
		if err := d.total.load(d.union); err != nil {
			return err
		}
		var removed int64
		err := d.panes.Scan(nil, func(e btree.Entry) (bool, error) {
			until, found, err := d.inUnion(e.Key)
			if err != nil || !found || until > p.Last {
				return true, err
			}
			removed++
			return true, cmp.Or(d.total.add(e.Value, -1), d.union.Delete(e.Key))
		})
		if err == nil {
			err = d.resize(-removed)
		}
		if err != nil {
			return err
		}
	}
	return d.panes.DeleteRange(nil, nil)
}
