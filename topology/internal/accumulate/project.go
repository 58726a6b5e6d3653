package accumulate

import "encoding/binary"

// Project appends an accumulator of a that continues acc, which is an accumulator of from. sources
// has, for each field of a, the index of the field of from that it continues, or -1 if it starts
// empty. A field and its source must have the same function, type and parameter.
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
		if copy(dst[start+f.start:], c.slot); f.hasTail {
			binary.BigEndian.PutUint32(dst[start+f.end:], uint32(len(c.tail)))
			dst = append(dst, c.tail...)
		}
	}
	return dst, nil
}
