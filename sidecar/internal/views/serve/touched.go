package serve

import (
	"cmp"
	"slices"
	"sync"
	"weak"

	"github.com/weirstream/weir/sidecar/internal/views/follow"
	"github.com/weirstream/weir/sidecar/internal/views/query"
)

// maxTouched limits the entries of a touchedCache. An entry takes at most an eighth of the memory of
// its changes.
const maxTouched = 16

// touchedCache lets the streams of a view share the parsing of its changes. For example, 10,000 streams
// follow one customer each. The first hashes the customer of each change, and the others look theirs up.
type touchedCache struct {
	mu      sync.Mutex // guards entries
	entries []*touched
}

// touched has the hashes of some columns in the changes that lead from an earlier state of the rows
// (a follow.Mark) to a version. The changes are numbered from 0, in their order.
type touched struct {
	// from is the mark after which the changes begin. to is weak, so that the cache does not keep
	// an old version in memory.
	from    follow.Mark
	to      weak.Pointer[follow.Version]
	columns []string

	// fill sets the other fields. values is sorted by hash.
	fill    sync.Once
	values  []touchedValue
	expired bool
}

// touchedValue has the low 32 bits of the hash of an old or a new row, and the number of its
// change.
type touchedValue struct{ hash, change uint32 }

func byHash(a, b touchedValue) int { return cmp.Compare(a.hash, b.hash) }

// candidates are the numbers of the changes that may match a filter, in ascending order.
type candidates struct {
	// all is true if every change may match. numbers is then irrelevant.
	all     bool
	numbers []int
}

func (c candidates) has(number int) bool {
	_, found := slices.BinarySearch(c.numbers, number)
	return c.all || found
}

// anyFrom reports whether a change with that number or a higher one may be a candidate.
func (c candidates) anyFrom(number int) bool {
	return c.all || len(c.numbers) > 0 && c.numbers[len(c.numbers)-1] >= number
}

// maxCandidates bounds the memory of a stream. One with more candidates examines all changes.
const maxCandidates = 512

// candidates returns the changes in to.Since(from) that may match filter, numbered from 0. It finds
// them by the hash of the columns on which filter has an equality condition. All changes are
// candidates if there is no such column, if too many match, or if some have expired.
func (c *touchedCache) candidates(to *follow.Version, from follow.Mark, filter *query.Filter) candidates {
	columns, hashes := filter.Equality()
	if len(columns) == 0 {
		return candidates{all: true}
	}
	t := c.entry(from, weak.Make(to), columns)
	t.fill.Do(func() { t.read(to.Since(from), filter) })

	var numbers []int
	for _, hash := range hashes {
		i, _ := slices.BinarySearchFunc(t.values, touchedValue{hash: uint32(hash)}, byHash)
		for ; i < len(t.values) && t.values[i].hash == uint32(hash); i++ {
			if len(numbers) == maxCandidates {
				return candidates{all: true}
			}
			numbers = append(numbers, int(t.values[i].change))
		}
	}
	slices.Sort(numbers)
	return candidates{all: t.expired, numbers: numbers}
}

// entry returns the entry for a range of changes and some columns. If there is none, it adds one
// that is not filled yet, and drops the oldest from a full cache.
func (c *touchedCache) entry(from follow.Mark, to weak.Pointer[follow.Version], columns []string) *touched {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.entries {
		if t.from == from && t.to == to && slices.Equal(t.columns, columns) {
			return t
		}
	}

	if len(c.entries) == maxTouched {
		c.entries = slices.Delete(c.entries, 0, 1)
	}
	t := &touched{from: from, to: to, columns: columns}
	c.entries = append(c.entries, t)
	return t
}

// read fills t. It hashes both rows of each change, because a client must also learn of a row that
// has ceased to match its filter.
func (t *touched) read(changes *follow.Changes, filter *query.Filter) {
	var number uint32
	for chunk := changes.Next(); len(chunk) > 0; chunk = changes.Next() {
		for _, c := range chunk {
			before, after := uint32(filter.Hash(c.Old)), uint32(filter.Hash(c.New))
			t.values = append(t.values, touchedValue{after, number})
			if before != after {
				t.values = append(t.values, touchedValue{before, number})
			}
			number++
		}
	}
	slices.SortFunc(t.values, byHash)
	t.expired = changes.Expired
}
