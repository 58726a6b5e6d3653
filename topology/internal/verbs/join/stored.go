package join

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A regular join must find all stored rows of the other side for each record, and a broadcast all
// rows of its table. So each join key has one tree of rows for each side: the key north may have a
// tree with three orders, and one with two payments. This file has the stored form of such a row,
// and reads and writes the trees.

// treeName names a tree of a join key in storedTable. It is a side, plus nullTree for the rows whose
// join key is null. The key of an entry is the identity of a row, and its value is a storedRow.
type treeName uint8

const nullTree treeName = 2

func (t treeName) side() uint8     { return uint8(t & 1) }
func (t treeName) isNull() bool    { return t >= nullTree }
func (t treeName) other() treeName { return t ^ 1 }

// storedRow is a row of a regular join or a broadcast. It is stored as tree, since and matches
// (uvarints), followed by the envelope. With arrivalFlag, arrival precedes the envelope.
type storedRow struct {
	half
	tree treeName
	// id is the key of the row in its tree. That is the primary key for a table. The record of a
	// stream has none, so it gets one from its time; see rowStore.newID.
	id []byte
	// since is the time at which join.ttl begins. arrival tells when the record reached Kafka, if
	// that differs from since.
	since   int64
	arrival keyed.Arrival
	// matches counts the matching rows of the other side, including those that have expired. It is
	// kept only if a result depends on it, as in an outer join. If only the first match matters,
	// the count may stop at any number above 0.
	matches uint64
	// expired is true for a row that matches nothing more, and that its timer has yet to remove.
	expired bool
	// wrapped is the encoded envelope, which contains the row.
	wrapped []byte
}

// isFinal reports whether the table of the row has declared it final.
func (s *storedRow) isFinal() bool { return len(s.wrapped) > 0 && s.wrapped[0]&finalFlag != 0 }

// These flags are stored in the same number as the treeName of a row. Rows of plan version 1 never
// have arrivalFlag.
const expiredFlag, arrivalFlag = 4, 8

func (s *storedRow) append(dst []byte) []byte {
	tree := uint64(s.tree) | uint64(flag(s.expired, expiredFlag)|flag(s.arrival.Differs(), arrivalFlag))
	dst = appendUvarints(dst, tree, uint64(s.since), s.matches)
	if s.arrival.Differs() {
		dst = s.arrival.Append(dst)
	}
	return append(dst, s.wrapped...)
}

// read sets s to views of an entry of the given join key.
func (s *storedRow) read(e btree.Entry, joinKey []byte) error {
	// v gets the tree with its flags, since and matches.
	var v [3]uint64
	rest, ok := cutUvarints(e.Value, v[:])
	s.arrival = keyed.Arrival{}
	if ok && v[0]&arrivalFlag != 0 {
		s.arrival, rest, ok = keyed.CutArrival(rest)
	}
	s.expired, v[0] = v[0]&expiredFlag != 0, v[0]&^(expiredFlag|arrivalFlag)
	if !ok || v[0] > uint64(nullTree+verb.Right) {
		return errCorrupt
	}
	opened, err := open(&record.Record{Key: joinKey, Value: rest})
	s.half, s.id, s.wrapped = opened.own(), e.Key, rest
	s.tree, s.since, s.matches = treeName(v[0]), int64(v[1]), v[2]
	return err
}

// with returns the pair of s and a row of the other side.
func (s *storedRow) with(other half) (pair [2]half) {
	pair[s.tree.side()], pair[1-s.tree.side()] = s.half, other
	return pair
}

// rowStore accesses the trees in storedTable.
type rowStore struct {
	trees *btree.Tree
	// sizes has the number of right rows of each key and their bytes, as uvarints. Entries of plan
	// version 0 lack the bytes. sizes is nil unless the join is a broadcast without lanes.
	sizes verb.Table
	// A broadcast refuses further rows once a key has limit right rows and these take at least
	// spareBytes bytes. Small rows may thus exceed the number limit.
	limit, spareBytes uint64
	// loaded is the memory of the last result of load.
	loaded, buf []byte
	// name selects a tree among those of one key. Its first byte is a treeName. In a lane, the
	// lookup key follows, with its length.
	name []byte
	// gap is the place in the tree that newID has found for a new row. It saves add a second
	// search.
	gap btree.Gap
}

func newRowStore(j *join, tables map[string]verb.Table) rowStore {
	return rowStore{
		trees: btree.New(tables[storedTable]), name: []byte{0},
		sizes: tables[countsTable], limit: j.maxPerKey, spareBytes: j.spareBytes,
	}
}

func (s *rowStore) tree(c *keyed.Call, name treeName) *btree.Tree {
	s.name[0] = byte(name)
	return s.trees.SelectKey(c.Group, c.Key, s.name)
}

// load returns a row that is valid until the next load. Its Value is nil if it is not stored.
func (s *rowStore) load(c *keyed.Call, name treeName, id []byte) (storedRow, error) {
	row := storedRow{tree: name, id: id}
	value, found, err := s.tree(c, name).Get(id)
	if err == nil && found {
		s.loaded = append(s.loaded[:0], value...)
		err = row.read(btree.Entry{Key: id, Value: s.loaded}, c.Key)
	}
	return row, err
}

// save stores a row, or deletes it if its Value is nil. existed tells whether the row was stored
// before, which a broadcast needs to count its rows.
func (s *rowStore) save(c *keyed.Call, row *storedRow, existed bool) error {
	if exists := row.Value != nil; s.sizes != nil && row.tree == verb.Right && exists != existed {
		if err := s.resize(c, row); err != nil {
			return step.Fatal(err)
		}
	}
	if row.Value == nil {
		return s.tree(c, row.tree).Delete(row.id)
	}
	s.buf = row.append(s.buf[:0])
	return s.tree(c, row.tree).Put(btree.Entry{Key: row.id, Value: s.buf})
}

// resize counts a right row that is added, or removed if its Value is nil. The bytes are an
// estimate: a row enters with its first size, and leaves with the mean size. It fails if a row is
// added to a broadcast that is full.
func (s *rowStore) resize(c *keyed.Call, row *storedRow) error {
	stored, _, err := s.sizes.Get(c.Group, c.Key)
	n, read := binary.Uvarint(stored)
	size, _ := binary.Uvarint(stored[max(read, 0):])
	switch grows := row.Value != nil; {
	case err != nil:
		return err
	case grows && n >= s.limit && size >= s.spareBytes:
		return tooLargeToBroadcast(n)
	case grows:
		size += uint64(len(row.id) + len(row.wrapped))
		n++
	case n <= 1:
		return s.sizes.Delete(c.Group, c.Key)
	default:
		size -= size / n
		n--
	}
	s.buf = appendUvarints(s.buf[:0], n, size)
	return s.sizes.Put(c.Group, c.Key, s.buf)
}

// newID overwrites dst with a new identity for the record of the call, which comes from a stream
// and so has no primary key. The identity has three parts: a time, the CRC-32 of the record's
// origin, and a uint32. The time is the due time, or the Kafka timestamp if the outputs show that
// in place of the event time. The uint32 tells rows with the same time and CRC apart. It counts
// down, so one seek finds the newest of them. A plain counter for each key would not do, because it
// would repeat its numbers once the key's state has expired.
func (s *rowStore) newID(dst []byte, c *keyed.Call, name treeName) ([]byte, error) {
	s.buf = c.Origin(s.buf[:0])
	dst = binary.BigEndian.AppendUint32(record.AppendTime(dst[:0], c.VisibleTime(c.Time)), crc32.ChecksumIEEE(s.buf))
	number := uint32(math.MaxUint32)
	last, err := s.tree(c, name).FindGap(&s.gap, dst)
	if len(last) == len(dst)+4 {
		number = binary.BigEndian.Uint32(last[len(dst):]) - 1
	}
	return binary.BigEndian.AppendUint32(dst, number), err
}

// add stores a new row whose identity newID has just returned. It inserts the row at the place that
// newID has found, so the tree must not have changed since.
func (s *rowStore) add(c *keyed.Call, row *storedRow) error {
	if s.sizes != nil && row.tree == verb.Right {
		if err := s.resize(c, row); err != nil {
			return step.Fatal(err)
		}
	}

	s.buf = row.append(s.buf[:0])
	return s.tree(c, row.tree).Fill(&s.gap, btree.Entry{Key: row.id, Value: s.buf})
}

// appendStored appends a stored row as the JSON object that "weir state" shows. The key, the time
// and the number of matches appear only where this kind of join uses them.
func (s *State) appendStored(dst []byte, e btree.Entry) (_ []byte, err error) {
	var row storedRow
	if err := row.read(e, nil); err != nil {
		return nil, err
	}
	side := row.tree.side()
	dst = append(dst, '{')
	if s.OfTable[side] || s.Kind != regular {
		text := keyed.Values{Format: format.String.String()}
		if dst, err = text.AppendJSON(append(dst, `"key":`...), present(row.id)); err != nil {
			return nil, err
		}
		dst = append(dst, ',')
	}
	if s.Kind == regular {
		dst = fmt.Appendf(dst, `"time":%q,`, eventtime.Format(row.since))
	}
	if s.counts(side) {
		dst = fmt.Appendf(dst, `"matches":%d,`, row.matches)
	}
	dst, err = s.Values[side].AppendJSON(fmt.Appendf(dst, "%q:", sideNames[side]), row.Value)
	return append(dst, '}'), err
}
