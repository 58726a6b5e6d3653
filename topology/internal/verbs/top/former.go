package top

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Plans of version 0 run a SQL ranking as other steps, such as a top with trees or an aggregate
// with the last row. This file converts their stored state into packed lists. "Former" refers to
// those steps and their readers.

// Packer converts the state of those former steps into the entries for State.Packed.
type Packer struct {
	codec   *packed.Codec
	objects *packed.Objects
	// asRead writes a row as the former readers got it. It is nil if they got it unchanged.
	asRead *packed.Codec
}

// NewPacker returns the Packer for the columns of s. normalized is true if the former readers got
// each row through an expression, which sorts the members of nested objects. A row that is
// retracted later must equal the one that they got, so Normalized sorts the stored rows in the same
// way.
func (s *State) NewPacker(normalized bool) *Packer {
	schema := s.Input.Writer().Schema()
	p := &Packer{codec: codecOf(s.Input), objects: packed.NewObjects(schema)}
	// Only a column of type row.Any can hold nested objects.
	if normalized && slices.ContainsFunc(schema.Columns, func(c row.Column) bool { return c.Type == row.Any }) {
		p.asRead = packed.NewCodec(schema, true) // true: AppendJSON sorts the members of objects
	}
	return p
}

// Normalizes reports whether Normalized can change an entry.
func (p *Packer) Normalizes() bool { return p.asRead != nil }

func (p *Packer) pack(object []byte) ([]byte, error) {
	value, err := p.objects.AppendRow(nil, object)
	if err != nil {
		return nil, err
	}
	return p.codec.Pack(nil, value)
}

// Normalized returns packed lists with their rows as the former readers got them.
func (p *Packer) Normalized(stored keyed.Entries) keyed.Entries {
	normalize := func(value []byte) ([]byte, error) {
		object, err := p.asRead.AppendJSON(nil, value)
		if err != nil {
			return nil, err
		}
		return p.pack(object)
	}
	return stored.Migrated(verb.Migration{Value: func(e verb.Entry) (value []byte, keep bool, err error) {
		if e.Table == listsTable && p.Normalizes() {
			e.Value, err = repack(e.Value, normalize)
		}
		return e.Value, true, err
	}})
}

// LastRow turns the entry of a former last-row aggregate into a packed list, whose only row is
// value. by has the values that rank the row, each in descending order, and is nil for top.latest.
// The rank ends with the earliest possible due time, so the row wins against a later one with the
// same values.
func (p *Packer) LastRow(e verb.Entry, value []byte, by []row.Value) (_ verb.Entry, err error) {
	var c candidate
	for _, v := range by {
		if c.rank, err = appendTerm(c.rank, v, true); err != nil { // true: descending
			return e, err
		}
	}
	if by != nil {
		c.rank = record.AppendTime(c.rank, record.Beginning)
	}

	c.row, err = p.codec.Pack(nil, value)
	e.Table, e.Value = listsTable, (&packedList{rows: []candidate{c}}).encode()
	return e, err
}

// FromTrees returns the entries of a top with trees, with each list packed. descending describes top.by.
func (p *Packer) FromTrees(stored keyed.Entries, n int, descending []bool) keyed.Entries {
	return func(visit func(verb.Entry) error) error {
		t := treePacker{Packer: p, n: n, visit: visit}
		for _, d := range descending {
			t.terms = append(t.terms, term{descending: d})
		}
		if err := stored(t.add); err != nil {
			return err
		}
		return t.flush()
	}
}

// treePacker collects the nodes of one tree, which follow each other in their table.
type treePacker struct {
	*Packer
	n     int
	terms []term
	visit func(verb.Entry) error
	// list is the entry in the making. It has the key group and the key of the tree from which the
	// field rows was collected.
	list verb.Entry
	rows []btree.Entry
}

// add takes the next stored entry. It collects the rows of a tree's node, and first completes the
// previous list if the node belongs to another key. Entries of other tables pass unchanged, except
// for the cells.
func (t *treePacker) add(e verb.Entry) error {
	if e.Table == listsTable { // a packed list needs no cell
		return nil
	}
	if e.Table != rowsTable {
		return t.visit(e)
	}

	if key, _, _ := verb.SplitKey(e.Key); t.rows == nil || !bytes.Equal(key, t.list.Key) {
		if err := t.flush(); err != nil {
			return err
		}
		t.list = verb.Entry{Table: listsTable, Group: e.Group, Key: bytes.Clone(key)}
	}
	leaf, err := btree.Leaf(bytes.Clone(e.Value))
	t.rows = append(t.rows, leaf...)
	return err
}

// flush passes the best n of the collected rows to visit, as one packed list.
func (t *treePacker) flush() error {
	if t.rows == nil {
		return nil
	}

	var l packedList
	slices.SortFunc(t.rows, func(a, b btree.Entry) int { return bytes.Compare(a.Key, b.Key) })
	for _, e := range t.rows[:min(len(t.rows), t.n)] {
		c, err := t.candidateOf(e)
		if err != nil {
			return err
		}
		l.rows = append(l.rows, c)
	}
	t.rows, t.list.Value = nil, l.encode()
	return t.visit(t.list)
}

// candidateOf converts an entry of a tree. Its key consists of the rank, the due time, the escaped
// origin with its terminator, and a sequence number, which a packed list does not need.
func (t *treePacker) candidateOf(e btree.Entry) (c candidate, err error) {
	const timeSize, terminatorSize, sequenceSize = 8, 2, 8
	start, end := rankSize(e.Key, t.terms)+timeSize, len(e.Key)-terminatorSize-sequenceSize
	if start > end {
		return c, errCorrupt
	}

	c.rank, c.origin = e.Key[:start], btree.Unescaped(e.Key[start:end])
	c.row, err = t.pack(e.Value)
	return c, err
}

// MostRows returns an upper bound for the length that any list has ever had. stored is the state of
// a top with trees over a stream. The bound comes from the cells, which count the rows that were
// ever put into each tree.
func MostRows(stored keyed.Entries) (most int, err error) {
	err = stored(func(e verb.Entry) error {
		if e.Table == listsTable && len(e.Value) == cellSize {
			most = max(most, int(min(binary.BigEndian.Uint64(e.Value[addedAt:]), maxRows)))
		}
		return nil
	})
	return most, err
}
