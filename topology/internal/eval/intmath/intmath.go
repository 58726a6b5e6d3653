// Package intmath does arithmetic on 64-bit integers, and returns an error for an overflow.
package intmath

import (
	"fmt"
	"math/bits"
)

// OverflowError is a result that does not fit into 64 bits.
type OverflowError struct {
	operator string
	a, b     int64
}

// Error implements error.
func (e *OverflowError) Error() string {
	return fmt.Sprintf("%d %s %d is outside the range of an int (64 bits)", e.a, e.operator, e.b)
}

// Add returns a + b. Without an overflow, the sum exceeds a exactly if b is positive.
func Add(a, b int64) (int64, error) {
	sum := a + b
	if (sum > a) != (b > 0) && b != 0 {
		return 0, &OverflowError{"+", a, b}
	}
	return sum, nil
}

// Subtract returns a - b. Without an overflow, the difference is below a exactly if b is positive.
func Subtract(a, b int64) (int64, error) {
	difference := a - b
	if (difference < a) != (b > 0) && b != 0 {
		return 0, &OverflowError{"-", a, b}
	}
	return difference, nil
}

// Multiply returns a * b.
func Multiply(a, b int64) (int64, error) {
	high, low := bits.Mul64(magnitude(a), magnitude(b))
	limit := uint64(1) << 63 // of negative products; positive ones must stay below
	if (a < 0) == (b < 0) {
		limit--
	}
	if high != 0 || low > limit {
		return 0, &OverflowError{"*", a, b}
	}
	return a * b, nil
}

func magnitude(n int64) uint64 {
	if n < 0 {
		return -uint64(n)
	}
	return uint64(n)
}
