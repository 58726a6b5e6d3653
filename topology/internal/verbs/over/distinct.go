package over

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"

	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// To count the different values in a sliding frame, the verb must know when the last copy of a
// value leaves. This file stores a count for each value, and changes the result only when such a
// count starts or reaches zero. Distinct sums and variances work in the same way.
//
// An item is a value in the stored list of the frame; see list.go.

// countsLevel marks the entries that count how many items have each value. In a frame's table, the
// key of an entry normally ends with a byte, called its level, and a number; see type list. The key
// of a count ends with countsLevel and the id of the value instead; see identify.
const countsLevel = 0xff

// distinct tracks count_distinct. Its running value is the result as a varint. Each item holds the id
// of an argument: its bytes, or their SHA-256 digest if they are 32 or more. A frame that does not
// slide still keeps one item for each different argument. When the key expires, those items tell
// which counts must be deleted.
type distinct struct {
	*frame
	// slides is true if old records leave the frame.
	slides bool
	// spelling turns an argument into the bytes by which values count as equal.
	spelling *accumulate.Arguments
	// id stands for the current argument; see identify.
	id []byte
	// total is set for a sum or a variance. The stored result is then its accumulator, and each
	// item holds the whole argument.
	total *running
}

// identify sets d.id to the bytes that stand for v.
func (d *distinct) identify(v row.Value) (err error) {
	if d.total != nil {
		d.id = appendValue(d.id[:0], v)
		return nil
	}
	if d.id, err = d.spelling.AppendDistinct(d.id[:0], 0, v); err != nil {
		return step.Fatal(err)
	}
	if len(d.id) >= sha256.Size {
		digest := sha256.Sum256(d.id)
		d.id = append(d.id[:0], digest[:]...)
	}
	return nil
}

// add counts an argument that is not null, and appends it to the frame. A frame that does not slide
// never loses a value, so it ignores one that it already has.
func (d *distinct) add(c *keyed.Call, at place, v row.Value) error {
	if v.IsNull() {
		return nil
	}
	if err := d.identify(v); err != nil {
		return err
	}
	if !d.slides {
		if _, found, err := d.table.Get(c.Group, d.countKey(c, d.id)); found || err != nil {
			return err
		}
	}
	if err := d.count(c, d.id, 1); err != nil {
		return err
	}
	return d.enter(c, at.position, d.id)
}

func (d *distinct) countKey(c *keyed.Call, id []byte) []byte {
	d.key = append(append(verb.AppendKey(d.key[:0], c.Key, nil), countsLevel), id...)
	return d.key
}

// count adds 1 or -1 to the number of items with an id. The result of the call changes only if the
// id is new, or if its last item has left.
func (d *distinct) count(c *keyed.Call, id []byte, change int64) error {
	const size = 8
	key := d.countKey(c, id)
	stored, found, err := d.table.Upsert(c.Group, key, size)
	if err != nil || len(stored) != size {
		return cmp.Or(err, errCorrupt)
	}
	n := binary.BigEndian.Uint64(stored) + uint64(change)
	binary.BigEndian.PutUint64(stored, n)
	if !found || n == 0 {
		if err := d.update(key[len(key)-len(id):], change); err != nil {
			return err
		}
	}
	if n == 0 {
		return d.table.Delete(c.Group, key)
	}
	return nil
}

// update changes the result when the first item with an id enters (change is 1), or the last one
// leaves (change is -1).
func (d *distinct) update(id []byte, change int64) error {
	if d.total == nil {
		d.value = binary.AppendVarint(d.value[:0], d.counter()+change)
		return nil
	}
	v, err := readValue(id)
	if err != nil {
		return err
	}
	acc, err := d.total.accumulators.AddOne(d.total.accumulator(), 0, v, change)
	d.value = append(d.value[:0], acc...)
	return err
}

func (d *distinct) evict(c *keyed.Call, id []byte) error { return d.count(c, id, -1) }

func (d *distinct) result(c *keyed.Call, into []row.Value) error {
	if d.total != nil {
		return d.total.result(c, into)
	}
	into[0] = row.OfInt(d.counter())
	return nil
}
