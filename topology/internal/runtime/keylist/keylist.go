// Package keylist is a list of record keys in keyed state. A state table has no order, so a scan
// over it cannot remember a position. The scan lists the keys that it has yet to visit instead, and
// takes them from the list one by one. The list stays valid when the number of key groups changes.
//
// Each key group has a stack of pages:
//
//	key                  value
//	's'                  the number of pages and the number of keys (uvarints)
//	'p', index (uvarint) keys, each as sized.Append writes it
package keylist

import (
	"encoding/binary"
	"errors"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

const sizeKey, pagePrefix = 's', 'p'

// pageBytes is the size from which on a page takes no further key.
const pageBytes = 1 << 10

var errCorrupt = step.Fatal(errors.New("a list of keys in the state is corrupt"))

func pageKey(index uint64) []byte { return binary.AppendUvarint([]byte{pagePrefix}, index) }

// size describes the stack of one key group.
type size struct{ pages, keys uint64 }

func (s size) encode() []byte {
	return binary.AppendUvarint(binary.AppendUvarint(nil, s.pages), s.keys)
}

// decodeSize reverses size.encode. An empty stack is not stored, and no page is empty, so a valid
// size has at least one page, and at least one key for each.
func decodeSize(stored []byte) (size, error) {
	pages, n := binary.Uvarint(stored)
	keys, m := binary.Uvarint(stored[max(n, 0):])
	if n <= 0 || m <= 0 || n+m != len(stored) || pages == 0 || keys < pages {
		return size{}, errCorrupt
	}
	return size{pages, keys}, nil
}

// Table describes the table of a list.
func Table(name string) verb.TableSpec {
	return tableOf(name, func(key []byte) []byte { return key })
}

// CompositeTable describes the table of a list whose keys are results of verb.AppendKey.
func CompositeTable(name string) verb.TableSpec {
	return tableOf(name, func(composite []byte) []byte {
		key, _, _ := verb.SplitKey(composite)
		return key
	})
}

// tableOf describes the table of a list. recordKey returns the part of a listed key that decides
// its key group.
func tableOf(name string, recordKey func(listed []byte) []byte) verb.TableSpec {
	return verb.TableSpec{Name: name, Keys: verb.MixedKeys, Hidden: true, Regroup: func(groups int) verb.Regrouper {
		return regrouper{NewWriter(name), groups, recordKey}
	}}
}

// List has the keys of one subtask. It keeps one page in memory. A key may be listed twice.
type List struct {
	table verb.Table
	// groups are the key groups with keys, and sizes has an entry for each of them.
	groups []record.KeyGroup
	sizes  map[record.KeyGroup]size
	// keys is the number of keys in all key groups.
	keys int64
	page []byte
	// scanned is the argument of PrefetchFrom, or nil. upcoming collects the keys to prefetch
	// there.
	scanned  tables.Warmer
	upcoming tables.Keys
}

// Open restores the list in the table called name.
func Open(ctx *verb.Context, name string) (*List, error) {
	table, err := ctx.Table(name)
	if err != nil {
		return nil, err
	}
	l := &List{table: table, sizes: map[record.KeyGroup]size{}}
	for group := range record.KeyGroup(ctx.Groups) {
		if !ctx.Owns(group) {
			continue
		}
		if err := l.restore(group); err != nil {
			return nil, err
		}
	}
	return l, nil
}

func (l *List) restore(group record.KeyGroup) error {
	stored, found, err := l.table.Get(group, []byte{sizeKey})
	if err != nil || !found {
		return err
	}
	s, err := decodeSize(stored)
	l.groups, l.sizes[group], l.keys = append(l.groups, group), s, l.keys+int64(s.keys)
	return err
}

// Len returns the number of keys.
func (l *List) Len() int64 { return l.keys }

// Push adds a key.
func (l *List) Push(group record.KeyGroup, key []byte) error {
	s := l.sizes[group]
	if s.pages == 0 {
		l.groups = append(l.groups, group)
	} else if err := l.readTop(group); err != nil {
		return err
	}
	if s.pages == 0 || len(l.page) >= pageBytes {
		s.pages, l.page = s.pages+1, l.page[:0]
	}
	s.keys, l.keys, l.page = s.keys+1, l.keys+1, sized.Append(l.page, key)
	if err := l.table.Put(group, pageKey(s.pages-1), l.page); err != nil {
		return err
	}
	return l.resize(group, s)
}

// PrefetchFrom names the state table in which the visitor of Take looks the keys up. Take then
// prefetches the keys of a whole page from that table before it visits them.
func (l *List) PrefetchFrom(table tables.Warmer) { l.scanned = table }

func (l *List) prefetchPage(group record.KeyGroup) {
	if l.scanned == nil {
		return
	}
	for key, rest, ok := sized.Cut(l.page); ok; key, rest, ok = sized.Cut(rest) {
		l.upcoming.Add(group, key)
	}
	l.upcoming.Warm(l.scanned)
}

// Take removes keys and passes them to visit, until visit returns false or the list is empty.
// A key is valid during its call. visit must not call the list.
func (l *List) Take(visit func(record.KeyGroup, []byte) (more bool, err error)) (err error) {
	for more := true; more && err == nil && len(l.groups) > 0; {
		more, err = l.takePage(l.groups[0], visit)
	}
	return err
}

// takePage passes the keys in the top page of a key group to visit, until visit returns false. It
// then stores the rest of the page, or deletes the page if no key is left. more is the last result
// of visit.
func (l *List) takePage(
	group record.KeyGroup, visit func(record.KeyGroup, []byte) (bool, error),
) (more bool, err error) {
	if err := l.readTop(group); err != nil {
		return false, err
	}
	l.prefetchPage(group)
	s, rest := l.sizes[group], l.page
	for more = true; more && len(rest) > 0; s.keys, l.keys = s.keys-1, l.keys-1 {
		key, after, ok := sized.Cut(rest)
		rest = after
		if !ok || s.keys == 0 {
			return false, errCorrupt
		}
		if more, err = visit(group, key); err != nil {
			return false, err
		}
	}
	if len(rest) > 0 {
		err = l.table.Put(group, pageKey(s.pages-1), rest)
	} else {
		s.pages--
		err = l.table.Delete(group, pageKey(s.pages))
	}
	if err != nil {
		return false, err
	}
	return more, l.resize(group, s)
}

// readTop copies the last page of a key group that has keys into l.page.
func (l *List) readTop(group record.KeyGroup) error {
	stored, _, err := l.table.Get(group, pageKey(l.sizes[group].pages-1))
	l.page = append(l.page[:0], stored...)
	if err == nil && len(stored) == 0 {
		return errCorrupt
	}
	return err
}

// resize stores the size of a key group. An empty one is removed from the front of l.groups, because
// Take removes keys only from the first of them.
func (l *List) resize(group record.KeyGroup, s size) error {
	switch {
	case s.pages > 0:
		l.sizes[group] = s
		return l.table.Put(group, []byte{sizeKey}, s.encode())
	case s.keys > 0:
		return errCorrupt
	}
	delete(l.sizes, group)
	l.groups = l.groups[1:]
	return l.table.Delete(group, []byte{sizeKey})
}
