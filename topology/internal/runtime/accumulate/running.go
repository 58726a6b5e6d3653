package accumulate

import (
	"encoding/binary"
	"math"
	"math/big"

	"github.com/weirstream/weir/topology/row"
)

// A running total is the exact sum of ints and floats, for an operator that reads the result after
// every record. Its results are those of the type sum. Its length tells its form:
//
//	FloatSize  one float
//	PairSize   the nearest float, and the float that remains
//	any other  a number of the type exact, which has less than 300 bytes
//
// A pair holds about 32 decimal digits, and needs no big numbers. These bytes are part of checkpoints.
const (
	FloatSize = 8
	PairSize  = 16
)

const (
	floatDigits = 53
	// maxExactInt bounds the ints that convert to a float without loss.
	maxExactInt = 1 << floatDigits
)

// pair is the number high + low. high is the float that is nearest to it.
type pair struct{ high, low float64 }

func readFloat(b []byte) float64 { return math.Float64frombits(binary.BigEndian.Uint64(b)) }

// readPair reports false if the total is neither a float nor a pair.
func readPair(total []byte) (pair, bool) {
	switch len(total) {
	case FloatSize:
		return pair{high: readFloat(total)}, true
	case PairSize:
		return pair{readFloat(total), readFloat(total[FloatSize:])}, true
	}
	return pair{}, false
}

// twoSum returns a + b without loss. After an overflow, low is NaN.
func twoSum(a, b float64) pair {
	high := a + b
	fromB := high - a
	return pair{high, (a - (high - fromB)) + (b - fromB)}
}

// AddInPlace adds a number to a running total. It changes nothing and reports false if the sum needs
// another form or overflows.
func AddInPlace(total []byte, v row.Value) bool {
	p, ok := readPair(total)
	if !ok || v.Kind() == row.IsInt && (v.Int() > maxExactInt || v.Int() < -maxExactInt) {
		return false
	}

	highs := twoSum(p.high, v.Float())
	lows := twoSum(p.low, highs.low)
	p = twoSum(highs.high, lows.high)
	if lows.low != 0 || math.IsNaN(p.low) || len(total) == FloatSize && p.low != 0 {
		return false
	}

	binary.BigEndian.PutUint64(total, math.Float64bits(p.high))
	if len(total) == PairSize {
		binary.BigEndian.PutUint64(total[FloatSize:], math.Float64bits(p.low))
	}
	return true
}

// quotient returns the float that is nearest to p / n. It reports false if it cannot tell.
func (p pair) quotient(n int64) (float64, bool) {
	const (
		least  = 0x1p-900 // below this, a remainder may underflow
		margin = 0x1p-50  // exceeds the relative error of the correction
	)
	divisor := float64(n)
	estimate := p.high / divisor
	if n > maxExactInt || p.high != 0 && math.Abs(estimate) < least {
		return 0, false
	}
	if n == 1 || p.low == 0 {
		return estimate, true
	}

	correction := (math.FMA(-estimate, divisor, p.high) + p.low) / divisor
	result := estimate + correction*(1-margin)
	return result, result == estimate+correction*(1+margin)
}

// Running works on running totals. It belongs to one goroutine.
type Running struct {
	total, term exact
	buf         []byte
}

// Add returns total + v. The result is valid until the next call, to which it may be passed.
func (r *Running) Add(total []byte, v row.Value) ([]byte, error) {
	r.buf = append(r.buf[:0], total...)
	added := AddInPlace(r.buf, v)
	if !added && len(r.buf) == FloatSize {
		r.buf = binary.BigEndian.AppendUint64(r.buf, 0)
		added = AddInPlace(r.buf, v)
	}
	if added {
		return r.buf, nil
	}

	if !finite(v.Float()) {
		return nil, ErrOverflow
	}
	if err := r.load(total); err != nil {
		return nil, err
	}
	r.term.set(v)
	r.total.add(&r.term, 1)
	r.buf = r.total.append(r.buf[:0])

	const maxExponent = 1023
	if r.total.digits.BitLen()+r.total.exponent > maxExponent && !finite(r.total.nearest(1)) {
		return nil, ErrOverflow
	}
	return r.buf, nil
}

// Quotient returns the float that is nearest to total / n.
func (r *Running) Quotient(total []byte, n int64) (row.Value, error) {
	if n < 1 {
		return row.Value{}, errCorrupt
	}
	if p, ok := readPair(total); ok {
		if result, ok := p.quotient(n); ok {
			return row.OfFloat(result), nil
		}
	}
	if err := r.load(total); err != nil {
		return row.Value{}, err
	}
	return row.OfFloat(r.total.nearest(n)), nil
}

func (r *Running) load(total []byte) error {
	if p, ok := readPair(total); ok {
		r.total.set(row.OfFloat(p.high))
		r.term.set(row.OfFloat(p.low))
		r.total.add(&r.term, 1)
		return nil
	}
	if rest, err := r.total.load(total); err != nil || len(rest) > 0 {
		return errCorrupt
	}
	return nil
}

// nearest returns x / n as a float, which is infinite after an overflow.
func (x *exact) nearest(n int64) float64 {
	result, _ := x.quotient(big.NewInt(n), floatDigits).Float64()
	return result
}
