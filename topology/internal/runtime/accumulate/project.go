package accumulate

import (
	"encoding/binary"

	"github.com/weirstream/weir/internal/report/columnerror"
)

// Project converts a stored accumulator after an edit has added, removed or retyped aggregates.
// The receiver describes the new fields, and the parameter from the stored ones. acc is the stored
// accumulator. Project appends the converted accumulator to dst.
//
// sources has, for each new field, the index of the stored field that it continues, or -1 if it
// starts empty. A field and its source must fit; see aggregate.Field.Fits.
func (a *Accumulators) Project(dst []byte, from *Accumulators, acc []byte, sources []int) ([]byte, error) {
	if err := from.split(acc, from.cells); err != nil {
		return nil, err
	}
	start := len(dst)
	dst = append(dst, make([]byte, a.size)...)
	for i, f := range a.fields {
		if sources[i] < 0 {
			continue
		}
		c := from.cells[sources[i]]
		// argument is the type of the function's argument, which the edit may have changed.
		if source := &from.fields[sources[i]]; source.argument != f.argument {
			var err error
			if c, err = retype(c, source, &f); err != nil {
				return nil, columnerror.Wrap(f.name, err)
			}
		}
		copy(dst[start+f.start:], c.slot)
		if f.hasTail {
			binary.BigEndian.PutUint32(dst[start+f.end:], uint32(len(c.tail)))
			dst = append(dst, c.tail...)
		}
	}
	return dst, nil
}
