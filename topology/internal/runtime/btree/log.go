package btree

import (
	"bytes"
	"sort"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// The last segment of a log takes entries up to firstSegmentBytes. That limit doubles with each further
// segment, at most segmentDoublings times.
const firstSegmentBytes, segmentDoublings = 512, 2

// Extent tells that a log has the segments from First up to but not including End. The owner of the
// log stores it. The zero value is an empty log.
type Extent struct{ First, End uint64 }

// lastLimit returns the size beyond which the last segment takes no further entry.
func (x Extent) lastLimit() int { return firstSegmentBytes << min(x.End-x.First-1, segmentDoublings) }

// Log gives access to ordered maps that grow only at the end and shrink only at the beginning.
//
// A log is a sequence of segments with consecutive numbers. A segment is stored like a leaf, so Leaf
// and RewriteEntries accept it, and logs may share a table with trees. A log has no inner nodes and
// never splits a segment. All errors are marked by step.Fatal.
type Log struct {
	nodes *Tree
	// unread are the segments that Next has not opened yet. open is the segment that it is reading, and
	// at is the position of the next entry there.
	unread Extent
	open   page
	at     int
	// blank is the padding with which Append reserves the memory of a new segment.
	blank [firstSegmentBytes << segmentDoublings]byte
}

// NewLog returns the access to the logs in table.
func NewLog(table verb.Table) *Log { return &Log{nodes: New(table)} }

// SelectKey chooses the log that the following calls use, as Tree.SelectKey does.
func (l *Log) SelectKey(group record.KeyGroup, recordKey, name []byte) *Log {
	l.nodes.SelectKey(group, recordKey, name)
	return l
}

// view opens a segment, which must exist, in the memory of the table.
func (l *Log) view(p *page, id uint64) error {
	// The depth 1 makes a missing segment an error. At depth 0, it would pass for an empty tree.
	if err := l.nodes.view(p, 1, id); err != nil || !p.inner {
		return err
	}
	return step.Fatal(ErrCorrupt)
}

// Append stores a copy of e, whose key is above all keys of the log.
func (l *Log) Append(x *Extent, e Entry) error {
	t := l.nodes
	if x.First < x.End {
		var p page
		if err := l.view(&p, x.End-1); err != nil {
			return err
		}
		t.buf = sized.Append(sized.Append(t.buf[:0], e.Key), e.Value)
		if end := len(p.bytes); end+len(t.buf) <= x.lastLimit() {
			return t.splice(&p, end, end, t.buf)
		}
	}
	x.End++
	// A table keeps the memory of a value that shrinks. Storing blank padding first thus reserves the
	// segment's full size, and it is not copied while it fills. That pays only if the log has outgrown
	// its first segment, the table can append in place (splicer), and the segment has room for a second
	// entry of this size. t.buf still holds the encoded e in that case.
	if x.End-x.First > 1 && t.splicer != nil && 2*len(t.buf) < x.lastLimit() {
		if err := t.table.Put(t.group, t.keyOf(x.End-1), l.blank[:x.lastLimit()]); err != nil {
			return step.Fatal(err)
		}
	}
	return t.store(x.End-1, false, []Entry{e})
}

// Trim removes entries from the first segment of a log, which must not be empty. The parameter to is
// the lowest key to keep. Trim returns the number of removed entries, and the first key that the log
// has left, or nil. That key is valid until the next call.
func (l *Log) Trim(x *Extent, to []byte) (removed uint64, first []byte, err error) {
	var p page
	if err := l.view(&p, x.First); err != nil {
		return 0, nil, err
	}
	t := l.nodes
	for at := p.start; at < len(p.bytes); removed++ {
		key, _, next := p.entry(at)
		if p.corrupt {
			return 0, nil, p.err()
		}
		if bytes.Compare(key, to) >= 0 {
			t.bound = append(t.bound[:0], key...)
			return removed, t.bound, t.splice(&p, p.start, at, nil)
		}
		at = next
	}
	err = t.store(x.First, false, nil)
	x.First++
	if err == nil && x.First < x.End {
		first, err = l.firstKey(x.First)
	}
	return removed, first, err
}

// firstKey returns the first key of a segment, in the memory of the table.
func (l *Log) firstKey(id uint64) ([]byte, error) {
	var p page
	if err := l.view(&p, id); err != nil {
		return nil, err
	}
	key, _, _ := p.entry(p.start)
	return key, p.err()
}

// From returns the first entry whose key is not below from, and makes Next return the following ones.
// The entry has a nil key if there is none. It is valid until the next call of l, even if the table
// is called in between.
func (l *Log) From(x Extent, from []byte) (Entry, error) {
	l.unread, l.open, l.at = x, page{}, 0
	e, err := l.Next()
	// isBelow reports whether e is a real entry that must still be skipped.
	isBelow := func() bool { return err == nil && e.Key != nil && bytes.Compare(e.Key, from) < 0 }
	if isBelow() {
		err = l.skipSegments(from)
	}
	for isBelow() {
		e, err = l.Next()
	}
	return e, err
}

// skipSegments makes Next continue with the last unread segment that begins below from, if any does.
func (l *Log) skipSegments(from []byte) (err error) {
	below := sort.Search(int(l.unread.End-l.unread.First), func(i int) bool {
		var key []byte
		if err == nil {
			key, err = l.firstKey(l.unread.First + uint64(i))
		}
		return bytes.Compare(key, from) >= 0
	})
	if below > 0 {
		l.unread.First, l.at = l.unread.First+uint64(below-1), len(l.open.bytes)
	}
	return err
}

// Next returns the entry after the last result of From or Next. The log must not change in between.
func (l *Log) Next() (e Entry, err error) {
	p := &l.open
	if l.at == len(p.bytes) {
		if l.unread.First >= l.unread.End {
			return e, nil
		}
		if err := l.view(p, l.unread.First); err != nil {
			return e, err
		}
		l.nodes.detach(p, 0, p.start, len(p.bytes))
		l.unread.First, l.at = l.unread.First+1, 0
	}
	e.Key, e.Value, l.at = p.entry(l.at)
	return e, p.err()
}

// NoteEnds notes the first two segments of the selected log, which Trim reads, and the last one,
// which Append reads. Warm then prefetches them.
func (l *Log) NoteEnds(x Extent) {
	t := l.nodes
	for id := x.First; id < min(x.End, x.First+2); id++ {
		t.roots.AddOrWarm(t.table, t.group, t.keyOf(id))
	}
	if x.End > x.First+2 {
		t.roots.AddOrWarm(t.table, t.group, t.keyOf(x.End-1))
	}
}

// Warm prefetches the segments of the calls of NoteEnds since the last Warm.
func (l *Log) Warm() { l.nodes.roots.Warm(l.nodes.table) }
