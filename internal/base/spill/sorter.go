package spill

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
)

// A Sorter writes a sorted run for each runBytes of items. Its merge holds one block of each run.
const runBytes, blockBytes = 8 << 20, 32 << 10

// Item is an element of a Sorter.
type Item struct{ Key, Value []byte }

// size returns the memory of an item in bytes. Its two slice headers take 48.
func (i Item) size() int { return len(i.Key) + len(i.Value) + 48 }

// Sorter sorts items by their keys, with an external merge sort if they exceed runBytes. Equal keys
// have no order.
type Sorter struct {
	file File
	runs []*run
	// unsorted has the items since the last run, and size is their memory.
	unsorted []Item
	size     int
}

// run is a sorted list of items. head has the first ones in memory, and rest has the others on
// disk.
type run struct {
	head []Item
	rest []*Block
}

// NewSorter returns a Sorter with the given File.Dir.
func NewSorter(dir string) *Sorter { return &Sorter{file: File{Dir: dir}} }

// Add adds an item, and keeps its slices, which the caller must not change afterward. Once runBytes
// have gathered, it sorts them and writes them to the file as a run.
func (s *Sorter) Add(item Item) error {
	s.unsorted = append(s.unsorted, item)
	s.size += item.size()
	if s.size < runBytes {
		return nil
	}

	r := s.endRun()
	for len(r.head) > 0 {
		if err := r.writeBlock(&s.file); err != nil {
			return err
		}
	}
	r.head = nil
	return nil
}

// endRun sorts the unsorted items into a new run, which is still wholly in memory.
func (s *Sorter) endRun() *run {
	slices.SortFunc(s.unsorted, func(a, b Item) int { return bytes.Compare(a.Key, b.Key) })
	r := &run{head: s.unsorted}
	s.runs = append(s.runs, r)
	s.unsorted, s.size = nil, 0
	return r
}

// writeBlock moves the first items of r.head to the end of r.rest.
func (r *run) writeBlock(to *File) error {
	n := 0
	for size := 0; n < len(r.head) && size < blockBytes; n++ {
		size += r.head[n].size()
	}

	var content []byte
	for _, item := range r.head[:n] {
		content = sized.Append(sized.Append(content, item.Key), item.Value)
	}
	block, err := to.Add(content)
	r.head, r.rest = r.head[n:], append(r.rest, block)
	return err
}

// refill reads the next block, if r.head is empty and there is one.
func (r *run) refill() error {
	if len(r.head) > 0 || len(r.rest) == 0 {
		return nil
	}

	content, err := r.rest[0].Take()
	r.head, r.rest = nil, r.rest[1:]
	for err == nil && len(content) > 0 {
		var item Item
		// Cut cannot fail: writeBlock wrote the content, and no other process can write the file.
		item.Key, content, _ = sized.Cut(content)
		item.Value, content, _ = sized.Cut(content)
		r.head = append(r.head, item)
	}
	return err
}

// Drain passes all items to visit in the order of their keys. visit may keep an item's slices. The
// Sorter is unusable afterwards.
func (s *Sorter) Drain(visit func(Item) error) (err error) {
	s.endRun()
	var merging []*run
	for _, r := range s.runs {
		if merging, err = insertRun(merging, r); err != nil {
			return err
		}
	}

	for len(merging) > 0 && err == nil {
		r := merging[0]
		if err := visit(r.head[0]); err != nil {
			return err
		}
		r.head = r.head[1:]
		merging, err = insertRun(slices.Delete(merging, 0, 1), r)
	}
	return err
}

// insertRun inserts r into runs, which is sorted by the first key of each run. It reads the next
// block of r if necessary, and leaves r out if it has no items left.
func insertRun(runs []*run, r *run) ([]*run, error) {
	if err := r.refill(); err != nil || len(r.head) == 0 {
		return runs, err
	}
	at, _ := slices.BinarySearchFunc(runs, r, func(a, b *run) int { return bytes.Compare(a.head[0].Key, b.head[0].Key) })
	return slices.Insert(runs, at, r), nil
}
