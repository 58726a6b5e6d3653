package keylist

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// Writer makes the stored entries of a list during a restore. It holds less than pageBytes for
// each key group.
type Writer struct {
	table  string
	stacks map[record.KeyGroup]*stack
}

// stack is the list of one key group. Its size does not count the unwritten page.
type stack struct {
	size
	page []byte
}

// NewWriter returns a Writer for the table called name.
func NewWriter(name string) *Writer { return &Writer{name, map[record.KeyGroup]*stack{}} }

// Push adds a key, and emits its page if that is full.
func (w *Writer) Push(group record.KeyGroup, key []byte, emit func(verb.Entry) error) error {
	s := w.stacks[group]
	if s == nil {
		s = new(stack)
		w.stacks[group] = s
	}
	s.keys, s.page = s.keys+1, sized.Append(s.page, key)
	if len(s.page) < pageBytes {
		return nil
	}
	return w.flush(group, emit)
}

func (w *Writer) flush(group record.KeyGroup, emit func(verb.Entry) error) error {
	s := w.stacks[group]
	if len(s.page) == 0 {
		return nil
	}
	e := verb.Entry{Table: w.table, Group: group, Key: pageKey(s.pages), Value: s.page}
	s.pages, s.page = s.pages+1, nil
	return emit(e)
}

// Finish emits the remaining entries.
func (w *Writer) Finish(emit func(verb.Entry) error) error {
	for _, group := range slices.Sorted(maps.Keys(w.stacks)) {
		if err := w.flush(group, emit); err != nil {
			return err
		}
		e := verb.Entry{Table: w.table, Group: group, Key: []byte{sizeKey}, Value: w.stacks[group].encode()}
		if err := emit(e); err != nil {
			return err
		}
	}
	return nil
}

// regrouper moves a list to another number of key groups.
type regrouper struct {
	*Writer
	groups    int
	recordKey func(listed []byte) []byte
}

// Add implements verb.Regrouper.
func (r regrouper) Add(e verb.Entry, emit func(verb.Entry) error) error {
	return Keys(e, func(key []byte) error { return r.Push(record.GroupOf(r.recordKey(key), r.groups), key, emit) })
}

// Keys passes each key in a stored entry of a list to visit.
func Keys(e verb.Entry, visit func(key []byte) error) error {
	if len(e.Key) == 1 && e.Key[0] == sizeKey {
		return nil
	}
	for rest := e.Value; len(rest) > 0; {
		key, after, ok := sized.Cut(rest)
		rest = after
		if !ok {
			return errCorrupt
		}
		if err := visit(key); err != nil {
			return err
		}
	}
	return nil
}
