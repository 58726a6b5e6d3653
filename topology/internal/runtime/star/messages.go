package star

import (
	"encoding/binary"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/internal/runtime/change"
)

// This file encodes the two kinds of messages that home gets: versions and answers. The first byte
// of a message tells the sender: it is the constant Fact (0) for a version, and i + 1 for an answer
// of join i. Rows are packed with package change, which encodes an optional old row and an optional
// new row.

// version is a new row of the fact. It is encoded as the byte Fact, the field asked as a uvarint,
// and a change that has only a new row.
type version struct {
	// asked has the bit i set if this version has asked join i, so that home must wait for its
	// answer.
	asked uint64
	// row is nil for a deletion.
	row []byte
}

func (v *version) sizeBound() int { return 1 + binary.MaxVarintLen64 + change.Size(nil, v.row) }

func (v *version) append(dst []byte) []byte {
	return change.Append(binary.AppendUvarint(append(dst, Fact), v.asked), nil, v.row)
}

func readVersion(b []byte) (v version, err error) {
	if len(b) == 0 {
		return v, errCorrupt
	}
	asked, n := binary.Uvarint(b[1:])
	if n <= 0 {
		return v, errCorrupt
	}
	v.asked = asked
	_, v.row, err = change.Rows(b[1+n:])
	return v, err
}

// link is what a fact knows about one of its joins. It is encoded as a byte of flags, the length of
// owner, and owner.
type link struct {
	// owner identifies the foreign key, in the form of stage.AppendOwner.
	owner []byte
	// refers is true if the join has stored the key of the fact. It is false if the foreign key is or
	// contains a null.
	refers bool
	// matched is true if the dimension has a row with the foreign key.
	matched bool
}

const refersFlag, matchedFlag = 1, 2

func (l *link) append(dst []byte) []byte {
	var flags byte
	if l.refers {
		flags |= refersFlag
	}
	if l.matched {
		flags |= matchedFlag
	}
	return sized.Append(append(dst, flags), l.owner)
}

// cut sets l from the beginning of b, and returns the rest.
func (l *link) cut(b []byte) (rest []byte, ok bool) {
	if len(b) == 0 {
		return nil, false
	}
	l.refers, l.matched = b[0]&refersFlag != 0, b[0]&matchedFlag != 0
	l.owner, rest, ok = sized.Cut(b[1:])
	return rest, ok
}

// follows reports whether l and other refer to the same row of the dimension, so that a change of
// that row affects l.
func (l *link) follows(other *link) bool {
	return l.refers && other.refers && string(l.owner) == string(other.owner)
}

// answer is a row of a dimension for one fact. It is encoded as the byte join + 1, the link, and a
// change. That change is only a container: question takes the place of its old row, and row that of
// its new row.
type answer struct {
	join int
	link
	// question has the columns of the fact that make the foreign key, by which home finds the
	// answer for a version. It is nil if a change of the dimension has caused the answer.
	question []byte
	// row is nil unless matched is true.
	row []byte
}

func (a *answer) append(dst []byte) []byte {
	input := byte(a.join + 1) //nolint:gosec // there are at most MaxJoins
	return change.Append(a.link.append(append(dst, input)), a.question, a.row)
}

// read sets a to views into b. joins is the number of joins of the star.
func (a *answer) read(b []byte, joins int) (err error) {
	if len(b) == 0 || b[0] == Fact || int(b[0]) > joins {
		return errCorrupt
	}
	rest, ok := a.cut(b[1:])
	if !ok {
		return errCorrupt
	}
	a.join = int(b[0]) - 1
	a.question, a.row, err = change.Rows(rest)
	return err
}

// Answers returns the function with which one subtask of join i encodes its answers. The join gets
// it as verb.Context.Answer. left is the row that has asked, or nil after a change of the
// dimension. right is the row of the dimension, or nil. owner and refers are as in link.
func (l *Layout) Answers(i int) func(dst, owner, left, right []byte, refers bool) ([]byte, error) {
	j := &l.Joins[i]
	question := picker{width: len(j.Left)}
	for _, at := range j.Key {
		question.columns = append(question.columns, Column{Index: at, Text: j.Left[at].Text})
	}

	return func(dst, owner, left, right []byte, refers bool) (_ []byte, err error) {
		a := answer{join: i, link: link{owner: owner, refers: refers, matched: right != nil}, row: right}
		if left != nil {
			a.question, err = question.pick(left)
		}
		return a.append(dst), err
	}
}
