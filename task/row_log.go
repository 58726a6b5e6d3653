package task

import (
	"encoding/binary"
	"errors"
	"hash/maphash"
	"slices"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/internal/base/spill"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// One record can change millions of rows, and a barrier may find that change unfinished. The rows
// must then wait, although they exceed any share of the memory. So an output appends them to a log,
// whose older parts are blocks in a temporary file. A block never changes. The first checkpoint that
// needs it stores it as a file of in-flight records, and later checkpoints refer to that file.

const (
	// maxBlocks bounds the blocks of one log. Each has about the memory share of its output.
	maxBlocks = 64
	// blocksPerFile lets the disk space of written blocks be freed while the log grows at its end.
	blocksPerFile = 16
	// maxCompared bounds the fingerprints that markReplaced has in its map at once.
	maxCompared = 1 << 18
)

// rowLog has the records that an output holds, in their order. Each has a key.
type rowLog struct {
	// dir has the temporary files, and groups is the number of key groups.
	dir    string
	groups int
	// blocks has the older records, oldest first, and memory the newer ones. file has the last block.
	blocks []*logBlock
	memory record.Batch
	file   *spill.File
	// spilled counts the blocks so far.
	spilled int
	// replaced is the result of markReplaced for memory, or nil.
	replaced []bool
	// firstDue is at most the due time of each record, if there are any.
	firstDue int64
	// taken has the memory of the last result of takeOldest.
	taken record.Batch
}

// logBlock is a part of a rowLog on disk.
type logBlock struct {
	records, fingerprints *spill.Block
	count                 int
	// replaced is the result of markReplaced, or nil.
	replaced []bool
	// stored is nil until a checkpoint has stored the records. It belongs to the snapshot goroutine.
	stored *record.InFlight
}

// heldBlock is a block in a checkpoint, with the output that it is for.
type heldBlock struct {
	*logBlock
	target topology.Target
}

// logPart has records that have left the log. replaced is nil, or tells for each record whether a
// later one has its key.
type logPart struct {
	records  []record.Record
	replaced []bool
}

func (l *rowLog) hasBlocks() bool { return len(l.blocks) > 0 }
func (l *rowLog) isEmpty() bool   { return len(l.blocks) == 0 && len(l.memory.Records) == 0 }

func (l *rowLog) len() int {
	n := len(l.memory.Records)
	for _, b := range l.blocks {
		n += b.count
	}
	return n
}

// hasDueBy reports whether a record may be due by a raised time.
func (l *rowLog) hasDueBy(raised int64) bool { return !l.isEmpty() && isDueBy(l.firstDue, raised) }

// add appends a copy of r.
func (l *rowLog) add(r *record.Record) {
	if due := r.Due(); due < l.firstDue || l.isEmpty() {
		l.firstDue = due
	}
	topology.EnsureGroup(r, l.groups)
	l.memory.Keep(r)
}

// compact keeps only the last record of each key in memory.
func (l *rowLog) compact() {
	replaced := make([]bool, len(l.memory.Records))
	markSeen(fingerprintsOf(l.memory.Records), replaced, map[fingerprint]struct{}{}, 0, 1)
	if !slices.Contains(replaced, true) {
		return
	}

	all := l.memory
	l.memory = record.Batch{}
	for i := range all.Records {
		if !replaced[i] {
			l.memory.Keep(&all.Records[i])
		}
	}
	all.Reset()
}

// spill moves the records in memory to a new block. They stay after an error.
func (l *rowLog) spill() error {
	content, err := exchange.AppendRecords(nil, 0, l.memory.Records)
	if err != nil {
		return err
	}
	// A file is closed with its last block.
	if !l.hasBlocks() || l.spilled%blocksPerFile == 0 {
		l.file = &spill.File{Dir: l.dir}
	}

	b := &logBlock{count: len(l.memory.Records)}
	if b.records, err = l.file.Add(content); err != nil {
		return err
	}
	if b.fingerprints, err = l.file.Add(fingerprintsOf(l.memory.Records)); err != nil {
		return errors.Join(err, b.records.Release())
	}
	l.blocks = append(l.blocks, b)
	l.spilled++
	l.memory.Reset()
	return nil
}

// takeOldest removes the first block, or else the records in memory. The caller may change the
// records, which are valid until the next call.
func (l *rowLog) takeOldest() (part logPart, err error) {
	if !l.hasBlocks() {
		l.taken.Reset()
		l.taken, l.memory = l.memory, l.taken
		part, l.replaced = logPart{l.taken.Records, l.replaced}, nil
		return part, nil
	}

	b := l.blocks[0]
	l.blocks = slices.Delete(l.blocks, 0, 1)
	part.records, err = b.read()
	part.replaced = b.replaced
	return part, errors.Join(err, b.records.Release(), b.fingerprints.Release())
}

func (b *logBlock) read() ([]record.Record, error) {
	content, err := b.records.Read()
	if err != nil {
		return nil, err
	}
	return decodeRecords(content)
}

// store adds the log to a checkpoint. The snapshot goroutine must release the records of each block.
func (l *rowLog) store(cp *checkpoint, subtask int, target topology.Target) {
	l.replaced = nil
	l.taken.Reset()
	for _, b := range l.blocks {
		b.replaced = nil
		b.records.Retain()
		cp.blocks = append(cp.blocks, heldBlock{b, target})
	}
	if len(l.memory.Records) > 0 {
		var own record.Batch // never reset, because the checkpoint keeps referring to its memory
		own.KeepAll(l.memory.Records)
		cp.hold(subtask, target, own.Records)
	}
}

// markReplaced finds the records that are followed by one with the same key. The result is valid
// until the next call of store, and no record may be added before that.
//
// It visits the fingerprints from the last to the first. If they are too many for one map, it does
// so several times, and takes another share of the keys in each round.
func (l *rowLog) markReplaced() error {
	newest := fingerprintsOf(l.memory.Records)
	l.replaced = make([]bool, len(l.memory.Records))
	for _, b := range l.blocks {
		b.replaced = make([]bool, b.count)
	}

	seen, rounds := map[fingerprint]struct{}{}, uint64(l.len()/maxCompared+1)
	for round := range rounds {
		clear(seen)
		markSeen(newest, l.replaced, seen, round, rounds)
		for _, b := range slices.Backward(l.blocks) {
			older, err := b.fingerprints.Read()
			if err != nil {
				return err
			}
			markSeen(older, b.replaced, seen, round, rounds)
		}
	}
	return nil
}

// fingerprint stands for the key and the key group of a row. It consists of two hashes with random
// seeds, so no input makes a collision likely.
type fingerprint [fingerprintSize]byte

const fingerprintSize = 16

var fingerprintSeeds = [...]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

// fingerprintsOf returns the fingerprints of records, one after the other.
func fingerprintsOf(records []record.Record) []byte {
	all := make([]byte, 0, fingerprintSize*len(records))
	for i := range records {
		r := &records[i]
		all = binary.LittleEndian.AppendUint64(all, maphash.Bytes(fingerprintSeeds[0], r.Key))
		all = binary.LittleEndian.AppendUint64(all, maphash.Bytes(fingerprintSeeds[1], r.Key)+uint64(r.Group))
	}
	return all
}

// markSeen visits the fingerprints that belong to one of several rounds, from the last to the first.
// It adds each to seen, and sets its element of replaced if it was there already.
func markSeen(fingerprints []byte, replaced []bool, seen map[fingerprint]struct{}, round, rounds uint64) {
	for i := range slices.Backward(replaced) {
		f := fingerprint(fingerprints[i*fingerprintSize:])
		if binary.LittleEndian.Uint64(f[:])%rounds == round {
			before := len(seen)
			seen[f] = struct{}{}
			replaced[i] = len(seen) == before
		}
	}
}
