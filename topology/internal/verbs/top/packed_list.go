package top

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/verb"
)

// With State.Packed, a list is one entry of listsTable. The entry has the number of rows in one
// byte. If that byte has slottedFlag, the slotting follows with its length. It has the slot of each
// row, and is left out if every slot equals the row's position; see slots.go. The rows, called
// candidates, come last, worst first. A record that does not beat the worst row of a full list, as
// most do not, is thus refused after one comparison.

// maxPackedRows is the greatest top.n for which a list is packed. The entry must stay small,
// because every record of its key reads it. The number must also stay below slottedFlag, with which
// it shares a byte.
const maxPackedRows = 100

const slottedFlag = 0x80

// cutEntry returns the parts of an entry. The entry of a new key is empty. If the slotting is
// corrupt, candidates is empty, so that the caller fails when it reads the first row.
func cutEntry(entry []byte) (count int, slots, candidates []byte) {
	if len(entry) == 0 {
		return 0, nil, nil
	}
	if entry[0]&slottedFlag == 0 {
		return int(entry[0]), nil, entry[1:]
	}
	slots, candidates, _ = sized.Cut(entry[1:])
	return int(entry[0] &^ slottedFlag), slots, candidates
}

// appendHead appends what precedes the candidates in an entry.
func appendHead(dst []byte, count int, slots *slotting) []byte {
	if !slots.differs() {
		return append(dst, byte(count))
	}
	// The slotting has a time of 8 bytes, and one byte for each slot.
	var encoded [8 + maxPackedRows]byte
	return sized.Append(append(dst, byte(count)|slottedFlag), slots.append(encoded[:0]))
}

// candidate is a row of a list. It is stored as three fields with their lengths.
type candidate struct {
	// rank ends with the due time. row is in the compact form of package packed.
	rank, origin, row []byte
}

func (c *candidate) append(dst []byte) []byte {
	return sized.Append(sized.Append(sized.Append(dst, c.rank), c.origin), c.row)
}

// read sets c to the first candidate of a list, and returns the others.
func (c *candidate) read(list []byte) (rest []byte, err error) {
	var ok bool
	c.rank, rest, _ = sized.Cut(list) // after a failure, the last call fails too
	c.origin, rest, _ = sized.Cut(rest)
	if c.row, rest, ok = sized.Cut(rest); !ok {
		return nil, errCorrupt
	}
	return rest, nil
}

// beats reports whether c is the better row. The smaller rank wins, and between equal ranks the
// smaller origin. A row without a rank, which top.latest makes, beats all.
func (c *candidate) beats(other *candidate) bool {
	order := bytes.Compare(c.rank, other.rank)
	return order < 0 || len(c.rank) == 0 || order == 0 && bytes.Compare(c.origin, other.origin) < 0
}

// packedList is a decoded entry.
type packedList struct {
	// rows has the best first.
	rows  []candidate
	slots slotting
}

func readPackedList(entry []byte) (l packedList, err error) {
	count, slots, rest := cutEntry(entry)
	l.rows = make([]candidate, count)
	for i := range slices.Backward(l.rows) {
		if rest, err = l.rows[i].read(rest); err != nil {
			return l, err
		}
	}
	if len(rest) > 0 || count == 0 {
		return l, errCorrupt
	}
	err = l.slots.read(slots, count)
	return l, err
}

func (l *packedList) encode() []byte {
	entry := appendHead(nil, len(l.rows), &l.slots)
	for _, c := range slices.Backward(l.rows) {
		entry = c.append(entry)
	}
	return entry
}

// repack returns a copy of entry in which each row is replaced by the result of convert.
func repack(entry []byte, convert func(packed []byte) ([]byte, error)) ([]byte, error) {
	l, err := readPackedList(entry)
	for i := 0; i < len(l.rows) && err == nil; i++ {
		l.rows[i].row, err = convert(l.rows[i].row)
	}
	return l.encode(), err
}

// codecOf returns the codec of the packed rows. It does not normalize (false), so the JSON of a row
// has its members in the order of the columns.
func codecOf(values keyed.Values) *packed.Codec {
	return packed.NewCodec(values.Writer().Schema(), false)
}

func (s *State) renderPacked(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	l, err := readPackedList(e.Value)
	codec, rows := codecOf(s.Input), make([][]byte, len(l.rows))
	for i := 0; i < len(rows) && err == nil; i++ {
		rows[i], err = codec.AppendJSON(nil, l.rows[i].row)
	}
	return verb.Rendered{JSON: appendCandidates(nil, rows)}, err
}
