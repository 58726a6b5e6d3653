// Package tablediff compares the rows that a replay has for a table source with those of the job.
//
// The two checkpoints may have different key groups, columns and row formats, so the rows of both
// are sorted by key on disk, and compared as JSON. Memory use does not depend on the table's size,
// except for one block of each sorted run; see package spill.
package tablediff

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/base/spill"
	"github.com/weirstream/weir/internal/formats/tablerow"
)

// Table visits the rows of one side, in any order.
type Table func(visit func(tablerow.Row) error) error

// Options describe a comparison.
type Options struct {
	// Dir is a directory for temporary files.
	Dir string
	// SameClock is true if the times in the versions of both sides come from the same field.
	SameClock bool
	// Counted, unless it is nil, gets each key that the Diff counts.
	Counted func(key []byte)
}

// Diff counts the keys whose rows differ. It leaves out a key that is unsettled on either side. It
// also leaves out a key whose row or tombstone in the replay is from a later record than the job's
// row, because the job has then missed that record.
type Diff struct {
	// JobRows and Rows count all rows of the job and of the replay.
	JobRows, Rows int64
	// Missing counts the rows that only the job has, and Extra those that only the replay has.
	Missing, Extra int64
	// Outdated counts the different rows that the replay has from an earlier record, or from another
	// partition. Reread counts those that it may have from the same record.
	Outdated, Reread int64
	// Keys has the first maxKeys of the counted keys, each cut to maxKeyBytes.
	Keys []string
}

const maxKeys, maxKeyBytes = 20, 200

// String returns the counts and the keys.
func (d Diff) String() string {
	return fmt.Sprintf("%d missing, %d extra and %d different; their keys include %q",
		d.Missing, d.Extra, d.Outdated+d.Reread, d.Keys)
}

// The sides of a comparison.
const ofJob, ofReplay = 0, 1

// Compare returns the differences between two tables.
func Compare(job, replay Table, o Options) (Diff, error) {
	sorter := spill.NewSorter(o.Dir)
	for side, table := range [...]Table{ofJob: job, ofReplay: replay} {
		if err := table(func(r tablerow.Row) error { return sorter.Add(encode(side, r)) }); err != nil {
			return Diff{}, err
		}
	}

	var d Diff
	var current pair
	err := sorter.Drain(func(item spill.Item) error {
		if !bytes.Equal(item.Key, current.key) {
			d.add(&current, o)
			current = pair{key: item.Key}
		}
		current.decode(item.Value)
		return nil
	})
	d.add(&current, o)
	return d, err
}

// pair is what both sides have for one key. A side without an entry has the zero Row.
type pair struct {
	key       []byte
	rows      [2]tablerow.Row
	present   [2]bool
	unsettled bool
}

// encode returns an item whose value is the side, followed by the version and the JSON of the row
// unless it is unsettled.
func encode(side int, r tablerow.Row) spill.Item {
	value := []byte{byte(side)}
	if !r.Unsettled {
		for _, n := range [...]int64{r.Version.Partition, r.Version.Offset, r.Version.Time} {
			value = binary.AppendVarint(value, n)
		}
		value = append(value, r.JSON...)
	}
	return spill.Item{Key: slices.Clone(r.Key), Value: value}
}

// decode adds the value of an item to p.
func (p *pair) decode(value []byte) {
	side, rest := value[0], value[1:]
	if len(rest) == 0 {
		p.unsettled = true
		return
	}
	r := &p.rows[side]
	for _, field := range [...]*int64{&r.Version.Partition, &r.Version.Offset, &r.Version.Time} {
		number, size := binary.Varint(rest)
		*field, rest = number, rest[size:]
	}
	if len(rest) > 0 {
		r.JSON = rest
	}
	p.present[side] = true
}

func (d *Diff) add(p *pair, o Options) {
	job, replay := p.rows[ofJob], p.rows[ofReplay]
	if job.JSON != nil {
		d.JobRows++
	}
	if replay.JSON != nil {
		d.Rows++
	}

	age := compareVersions(replay.Version, job.Version, o.SameClock)
	switch {
	case p.unsettled, bytes.Equal(job.JSON, replay.JSON):
		return
	case job.JSON == nil:
		d.Extra++
	case p.present[ofReplay] && age > 0:
		return
	case replay.JSON == nil:
		d.Missing++
	case age < 0:
		d.Outdated++
	case contradict(job.JSON, replay.JSON):
		d.Reread++
	default:
		return
	}
	if o.Counted != nil {
		o.Counted(p.key)
	}
	if len(d.Keys) < maxKeys {
		d.Keys = append(d.Keys, string(p.key[:min(len(p.key), maxKeyBytes)]))
	}
}

// compareVersions returns a positive number if the record of replay is known to be later than that
// of job, and 0 if it may be the same one.
func compareVersions(replay, job tablerow.Version, sameClock bool) int {
	byTime := sameClock && replay.Offset < 0 && job.Offset < 0
	switch {
	case replay.Partition < 0 || job.Partition < 0:
		return 0
	case byTime && replay.Time != job.Time:
		return cmp.Compare(replay.Time, job.Time)
	case replay.Partition != job.Partition, byTime && replay.Offset != job.Offset:
		return -1
	case replay.Offset >= 0 && job.Offset >= 0:
		return cmp.Compare(replay.Offset, job.Offset)
	}
	return 0
}

// contradict reports whether two rows with different texts have different values in a column. A
// table stores only the columns that its readers need, and may store null for the others. So a
// column counts only if both rows have a value in it.
func contradict(a, b []byte) bool {
	var left, right map[string]json.RawMessage
	if json.Unmarshal(a, &left) != nil || json.Unmarshal(b, &right) != nil {
		return true // the rows have no columns
	}
	hasValue := func(column json.RawMessage) bool { return column != nil && string(column) != "null" }
	for name, value := range left {
		if hasValue(value) && hasValue(right[name]) && !bytes.Equal(value, right[name]) {
			return true
		}
	}
	return false
}
