// Package scanshare lets the steps of a subtask share one scan of each JSON value of a source
// batch. A scan parses the value to find where its top-level members are. Each step has a Reader,
// which names the members that the step needs.
//
// A value is recognized by its address and its length. That is safe only between Table.Begin and
// Table.End, during which the bytes of the batch do not change. Any other value gets a scan of its
// own.
package scanshare

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
)

// A Table shares the scans for the first maxRecords offsets of a batch. It stores up to maxSpans
// spans, each of which is the place of one member in one value.
const maxRecords, maxSpans = 8 << 10, 64 << 10

// Sharing has a cost for each record. After a batch in which fewer than a quarter of the scans were used
// again, a source shares nothing for pauseBatches batches.
const pauseBatches = 32

// Table has the scans of the current batch of one subtask. The zero value is ready for use.
type Table struct {
	// readers counts the calls of NewReader. With fewer than two, there is nothing to share.
	readers int
	// sources is indexed by the source of a batch. current is the source of the last shared batch.
	sources map[int32]*source
	current *source
	// held is the argument of Begin.
	held *record.Batch
	// entries is indexed by the offset of a record, less first. spans has width elements for each.
	entries []entry
	first   int64
	spans   []lazyjson.Span
	width   int
	// batch counts the calls of Begin.
	batch uint64
	// reused counts how often a reader has reused a scan in the current batch.
	reused int
}

// entry identifies the value of one record by its first byte and its length. scanned is true once
// Table.spans has the members of that value.
type entry struct {
	value   *byte
	size    int
	scanned bool
}

// source has the readers that have met the values of one source, and all the names that they want.
type source struct {
	names []string
	// places has the index in names for each name of a reader.
	places map[*Reader][]int
	// finder scans a value for all of names. It is nil if a reader has met this source for the
	// first time since Begin, because names may then have grown. The next Begin builds it again.
	finder *lazyjson.Finder
	// pause is the number of batches that remain unshared.
	pause int
}

// Begin announces a batch of a source. Its values must stay valid until End.
func (t *Table) Begin(b *record.Batch) {
	if t.readers < 2 || len(b.Records) == 0 {
		return
	}
	s := t.sources[b.At.Source]
	if s == nil {
		s = &source{places: map[*Reader][]int{}}
		t.sources[b.At.Source] = s
	}
	if s.pause > 0 {
		s.pause--
		return
	}
	if s.finder == nil {
		s.finder = lazyjson.NewFinder(s.names)
	}
	t.batch++
	t.current, t.first, t.width = s, b.Records[0].Offset, len(s.names)
	offsets := max(b.Records[len(b.Records)-1].Offset-t.first+1, 0)
	n := int(min(offsets, maxRecords, int64(maxSpans/max(t.width, 1))))
	t.entries, t.spans = slices.Grow(t.entries, n)[:n], slices.Grow(t.spans[:0], n*t.width)[:n*t.width]
	t.held = b
	Renew(t, b)
}

// Renew notes the current values of the records of b, so that their scans are shared. A step that
// decodes the records calls it after it has replaced their values. The values must stay valid as
// long as b does. It ignores any other batch than that of Begin. t may be nil.
func Renew(t *Table, b *record.Batch) {
	if t == nil || t.held != b {
		return
	}
	for i := range b.Records {
		if r := &b.Records[i]; uint64(r.Offset-t.first) < uint64(len(t.entries)) && len(r.Value) > 0 {
			t.entries[r.Offset-t.first] = entry{value: &r.Value[0], size: len(r.Value)}
		}
	}
}

// End forgets the batch. If fewer than a quarter of its entries saved a scan, the source pauses
// sharing. A batch in which a reader joined is exempt, because the sharing ended early in it.
func (t *Table) End() {
	if 4*t.reused < len(t.entries) && t.current.finder != nil {
		t.current.pause = pauseBatches
	}
	clear(t.entries)
	t.entries, t.reused, t.held = t.entries[:0], 0, nil
}

// Reader finds the members that one step reads.
type Reader struct {
	table *Table
	names []string
	// places has the index in source.names for each of names. It was looked up when Table.batch had
	// the value in batch.
	places []int
	batch  uint64
}

// NewReader returns a reader of the named members.
func (t *Table) NewReader(names []string) *Reader {
	t.readers++
	if t.sources == nil {
		t.sources = map[int32]*source{}
	}
	return &Reader{table: t, names: names}
}

// Locate sets out to the members of a valid value. It reports false if the caller must scan the
// value. The first reader of a value scans it for the names of all readers of its source, and the
// others reuse that scan. Nothing is shared until the source has two readers.
func (r *Reader) Locate(of *record.Record, out []lazyjson.Span) bool {
	t := r.table
	i := uint64(of.Offset - t.first)
	if i >= uint64(len(t.entries)) || len(of.Value) == 0 {
		return false
	}
	e, s := &t.entries[i], t.current
	// An earlier step has replaced the value, or the record is not from this batch.
	if e.value != &of.Value[0] || e.size != len(of.Value) {
		return false
	}
	if r.batch != t.batch {
		r.batch, r.places = t.batch, s.join(r)
	}
	if s.finder == nil || len(s.places) < 2 {
		return false
	}
	spans := t.spans[int(i)*t.width:][:t.width]
	if e.scanned {
		t.reused++
	} else if e.scanned = s.finder.Locate(of.Value, spans) == nil; !e.scanned {
		return false
	}
	for n, place := range r.places {
		out[n] = spans[place]
	}
	return true
}

// join returns the places of r's names. A new reader ends the sharing until the next batch.
func (s *source) join(r *Reader) []int {
	places, known := s.places[r]
	if known {
		return places
	}
	for _, name := range r.names {
		if !slices.Contains(s.names, name) {
			s.names = append(s.names, name)
		}
		places = append(places, slices.Index(s.names, name))
	}
	s.places[r], s.finder = places, nil
	return places
}
