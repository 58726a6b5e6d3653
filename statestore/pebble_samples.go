package statestore

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/cockroachdb/pebble/v2"
)

// How much of a file of values is in use nobody counts: a sample of its values is looked up now and then. That is cheap, and right after a restart or
// another number of subtasks too.

// valueSamples is about how many values of a file are looked up.
const valueSamples = 128

// valuesVersion ends each file.
const valuesVersion = "weirval1"

// appendSamples appends the end of a file: places of values all over it, their number, a checksum of both, and the version.
func appendSamples(b []byte, places []uint64) []byte {
	begin := len(b)
	for _, at := range places {
		b = binary.LittleEndian.AppendUint64(b, at)
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(len(places))) //nolint:gosec // at most twice valueSamples
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b[begin:], castagnoli))
	return append(b, valuesVersion...)
}

const samplesEnd = 4 + 4 + len(valuesVersion)

// samples reads the end of a file: places of values, and where the values end.
func (v *valueFiles) samples(f *valueFile) (places []uint64, end int64, err error) {
	tail := make([]byte, min(f.size, int64(samplesEnd+2*valueSamples*8)))
	if err := v.read(f, tail, f.size-int64(len(tail))); err != nil {
		return nil, 0, err
	}
	bad := func(why string) error {
		return v.damage(reference{file: f.number, at: uint64(f.size)}, errors.New(why)) //nolint:gosec // a size
	}
	begin := len(tail) - samplesEnd
	if begin < 0 || string(tail[begin+8:]) != valuesVersion {
		return nil, 0, bad("it does not end as a file of values")
	}
	count := int(binary.LittleEndian.Uint32(tail[begin:]))
	if begin -= 8 * count; begin < 0 || crc32.Checksum(tail[begin:begin+8*count+4], castagnoli) != binary.LittleEndian.Uint32(tail[begin+8*count+4:]) {
		return nil, 0, bad("the checksum of its end differs")
	}
	for i := range count {
		places = append(places, binary.LittleEndian.Uint64(tail[begin+8*i:]))
	}
	return places, f.size - int64(len(tail)-begin), nil
}

// estimate looks up samples of some of the files, those first that had their turn longest ago.
func (d *database) estimate() error {
	files := d.values.sorted(func(a, b *valueFile) int { return cmp.Compare(a.guessed, b.guessed) })
	if len(files) == 0 {
		return nil
	}
	entries, err := d.db.NewIter(nil)
	if err != nil {
		return fmt.Errorf("reading the state database: %w", err)
	}
	for _, f := range files[:min(len(files), len(files)/16+8)] {
		if err := d.values.estimate(f, entries); err != nil {
			return errors.Join(err, entries.Close())
		}
	}
	return entries.Close()
}

func (v *valueFiles) estimate(f *valueFile, entries *pebble.Iterator) error {
	places, _, err := v.samples(f)
	if err != nil {
		return err
	}
	used := 0
	var buffer [sampleBytes]byte
	for _, at := range places {
		key, err := v.key(f, int64(at), buffer[:]) //nolint:gosec // a place in a file
		if err != nil {
			return err
		}
		inUse, err := v.inUseAt(f, at, key, entries)
		if err != nil {
			return err
		}
		if inUse {
			used++
		}
	}
	v.turn++
	f.used, f.guessed = float64(used)/float64(max(1, len(places))), v.turn
	return nil
}

// sampleBytes is enough for the header and the key of most values.
const sampleBytes = 64

// key reads the key of the value at a place, into a buffer if that is large enough. Its checksum would need all of the value: only a key that there cannot be is
// damage here.
func (v *valueFiles) key(f *valueFile, at int64, buffer []byte) (key []byte, err error) {
	b := buffer[:max(valueHeader, min(sampleBytes, f.size-at))]
	if err := v.read(f, b, at); err != nil {
		return nil, err
	}
	end := valueHeader + int64(binary.LittleEndian.Uint32(b[4:]))
	if end <= int64(len(b)) {
		key = b[valueHeader:end]
	} else {
		key = make([]byte, min(end-valueHeader, f.size))
		err = v.read(f, key, at+valueHeader)
	}
	if err == nil && !v.places.possible(key) {
		err = v.damage(reference{file: f.number, at: uint64(at)}, errChecksum) //nolint:gosec // a place in a file
	}
	return key, err
}

// inUseAt says whether a file has the newest value of a key at a place.
func (v *valueFiles) inUseAt(f *valueFile, at uint64, key []byte, entries *pebble.Iterator) (bool, error) {
	v.inUse.RLock()
	defer v.inUse.RUnlock()
	r, found, err := v.find(key, func() ([]byte, error) {
		if !entries.SeekPrefixGE(key) { // unlike SeekGE it asks filters, instead of reading a block of each layer
			return nil, entries.Error()
		}
		return entries.ValueAndErr()
	})
	if err != nil {
		return false, fmt.Errorf("reading the state database: %w", err)
	}
	return found && r.file == f.number && r.at == at, nil
}
