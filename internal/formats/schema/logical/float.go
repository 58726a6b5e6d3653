package logical

import (
	"fmt"
	"math"
	"strconv"
)

// AppendFloat appends the shortest number that gives f again as a float of size bits, 32 or 64.
// JSON has no numbers for NaN and the infinities, so they become strings.
func AppendFloat(dst []byte, f float64, size int) []byte {
	switch abs := math.Abs(f); {
	case math.IsNaN(f):
		return append(dst, `"NaN"`...)
	case math.IsInf(f, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(f, -1):
		return append(dst, `"-Infinity"`...)
	case abs != 0 && (abs < 1e-6 || abs >= 1e21): // the limits at which encoding/json uses an exponent
		return strconv.AppendFloat(dst, f, 'e', -1, size)
	}
	return strconv.AppendFloat(dst, f, 'f', -1, size)
}

// ParseFloat returns the nearest float of size bits, 32 or 64. It fails for a number that is too
// large for that size.
func ParseFloat(value []byte, size int) (float64, error) {
	switch string(value) {
	case `"NaN"`:
		return math.NaN(), nil
	case `"Infinity"`:
		return math.Inf(1), nil
	case `"-Infinity"`:
		return math.Inf(-1), nil
	}
	if !IsNumber(value) {
		return 0, Mismatch("a number", value)
	}
	f, err := strconv.ParseFloat(string(value), size)
	if err != nil {
		return 0, fmt.Errorf("%s does not fit into a float of %d bits", Show(value), size)
	}
	return f, nil
}
