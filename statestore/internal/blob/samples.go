package blob

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/cockroachdb/pebble/v2"
)

// A record in a blob file is live while it is the newest value of its key. Garbage collection needs
// the live share of each file: the fraction of its records that are live. Writes do not track that
// share. It is estimated by looking up a sample of the records, which is cheap and also works right
// after a restart or a rescale.

// valueSamples is the approximate number of records in a file's sample.
const valueSamples = 128

// valuesVersion ends each file.
const valuesVersion = "weirval1"

// appendSamples appends the footer of a file: the offsets of the sampled records, their count, a
// checksum of both, and the version.
func appendSamples(b []byte, offsets []uint64) []byte {
	begin := len(b)
	for _, at := range offsets {
		b = binary.LittleEndian.AppendUint64(b, at)
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(len(offsets))) //nolint:gosec // at most twice valueSamples
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b[begin:], castagnoli))
	return append(b, valuesVersion...)
}

// samplesEnd is the size of the footer without the offsets: the count, the checksum and the
// version.
const samplesEnd = 4 + 4 + len(valuesVersion)

// samples reads and verifies the footer of a file (see appendSamples). It returns the offsets of
// the sampled records, and the offset at which the records end and the footer begins.
func (v *Files) samples(f *File) (offsets []uint64, end int64, err error) {
	// A footer has at most 2*valueSamples offsets of 8 bytes each.
	tail := make([]byte, min(f.size, int64(samplesEnd+2*valueSamples*8)))
	if err := v.read(f, tail, f.size-int64(len(tail))); err != nil {
		return nil, 0, err
	}
	bad := func(why string) error {
		return v.damage(Reference{File: f.number, at: uint64(f.size)}, errors.New(why)) //nolint:gosec // a size
	}
	begin := len(tail) - samplesEnd
	if begin < 0 || string(tail[begin+8:]) != valuesVersion {
		return nil, 0, bad("blob file footer is missing")
	}
	count := int(binary.LittleEndian.Uint32(tail[begin:]))
	begin -= 8 * count
	if begin < 0 ||
		crc32.Checksum(tail[begin:begin+8*count+4], castagnoli) != binary.LittleEndian.Uint32(tail[begin+8*count+4:]) {
		return nil, 0, bad("checksum mismatch in the blob file footer")
	}
	for i := range count {
		offsets = append(offsets, binary.LittleEndian.Uint64(tail[begin+8*i:]))
	}
	return offsets, f.size - int64(len(tail)-begin), nil
}

// estimateSome estimates the live share of the files with the oldest estimates. One call takes a
// sixteenth of the files and eight more, which spreads the lookups over many flushes.
func (v *Files) estimateSome(db Database) error {
	files := v.sorted(func(a, b *File) int { return cmp.Compare(a.estimated, b.estimated) })
	if len(files) == 0 {
		return nil
	}
	entries, err := db.NewIter(nil)
	if err != nil {
		return fmt.Errorf("reading the state database: %w", err)
	}
	for _, f := range files[:min(len(files), len(files)/16+8)] {
		if err := v.estimate(f, entries); err != nil {
			return errors.Join(err, entries.Close())
		}
	}
	return entries.Close()
}

// An estimate first looks up about fewSamples samples. It looks up all samples only if less than
// clearlyLive of those are live, because only such a file may soon be collected.
const fewSamples, clearlyLive = 16, 0.8

// estimate updates the live share of f from its samples. entries is an iterator over the database.
// If f was below clearlyLive at its last estimate, it skips the small sample and looks up all.
func (v *Files) estimate(f *File, entries *pebble.Iterator) error {
	offsets, _, err := v.samples(f)
	if err != nil {
		return err
	}

	live := f.live
	if live >= clearlyLive {
		live, err = v.liveShare(f, offsets, max(1, len(offsets)/fewSamples), entries)
	}
	if err == nil && live < clearlyLive {
		live, err = v.liveShare(f, offsets, 1, entries)
	}
	if err != nil {
		return err
	}

	v.estimates++
	f.live, f.estimated = live, v.estimates
	return nil
}

// liveShare looks up one of every stride records at offsets, and returns the share of the live ones.
// Successive estimates begin at different records.
func (v *Files) liveShare(f *File, offsets []uint64, stride int, entries *pebble.Iterator) (float64, error) {
	live, all := 0, 0
	var buffer [sampleBytes]byte
	for i := v.estimates % stride; i < len(offsets); i += stride {
		key, err := v.key(f, int64(offsets[i]), buffer[:]) //nolint:gosec // an offset in a file
		if err != nil {
			return 0, err
		}
		isLive, err := v.liveAt(f, offsets[i], key, entries)
		if err != nil {
			return 0, err
		}
		all++
		if isLive {
			live++
		}
	}
	return float64(live) / float64(max(1, all)), nil
}

// sampleBytes is enough for the header and the key of most values.
const sampleBytes = 64

// key reads the key of the record at an offset, into buffer if it fits. Verifying the checksum
// would need the whole value, so only a malformed key is reported as corruption.
func (v *Files) key(f *File, at int64, buffer []byte) (key []byte, err error) {
	b := buffer[:max(recordHeader, min(sampleBytes, f.size-at))]
	if err := v.read(f, b, at); err != nil {
		return nil, err
	}
	end := recordHeader + int64(binary.LittleEndian.Uint32(b[4:]))
	if end <= int64(len(b)) {
		key = b[recordHeader:end]
	} else {
		key = make([]byte, min(end-recordHeader, f.size))
		err = v.read(f, key, at+recordHeader)
	}
	if err == nil && !v.index.possible(key) {
		err = v.damage(Reference{File: f.number, at: uint64(at)}, errChecksum) //nolint:gosec // an offset in a file
	}
	return key, err
}

// liveAt reports whether the newest value of key is the record at the given offset of f.
func (v *Files) liveAt(f *File, at uint64, key []byte, entries *pebble.Iterator) (bool, error) {
	v.Readers.RLock()
	defer v.Readers.RUnlock()
	r, found, err := v.find(key, func() ([]byte, error) {
		if !entries.SeekPrefixGE(key) { // unlike SeekGE, this uses Bloom filters to skip SSTables
			return nil, entries.Error()
		}
		return entries.ValueAndErr()
	})
	if err != nil {
		return false, fmt.Errorf("reading the state database: %w", err)
	}
	return found && r.File == f.number && r.at == at, nil
}

// Estimates returns how often the live share of a file was estimated.
func (v *Files) Estimates() int { return v.estimates }
