package decimal

import "encoding/binary"

// AppendOrdered appends bytes whose order is the numeric order of JSON numbers. All spellings of a
// number give the same bytes, and no result is a prefix of another. It reports false if the number
// cannot be parsed.
//
// The first byte is 0, 1 or 2 for a negative number, zero or a positive one. Unless the number is
// zero, three things follow: the position of its first digit relative to the point
// (parts.magnitude) plus 2^31 in four bytes, its significant digits, and a zero byte. For a
// negative number those bytes are inverted, which reverses their order.
func AppendOrdered(dst, number []byte) ([]byte, bool) {
	var digits scratch
	p, err := split(number, &digits)
	if err != nil {
		return dst, false
	}
	dst = append(dst, byte(p.sign()+1))
	if p.sign() == 0 {
		return dst, true
	}
	p, start := p.reduced(), len(dst)
	dst = binary.BigEndian.AppendUint32(dst, uint32(int64(p.magnitude())+1<<31))
	dst = append(append(dst, p.digits...), 0)
	if p.negative {
		for i := start; i < len(dst); i++ {
			dst[i] = ^dst[i]
		}
	}
	return dst, true
}
