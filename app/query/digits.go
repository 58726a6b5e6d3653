package query

import (
	"bytes"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/topology/row"
)

// digits describes the sampled numbers of a column whose type the script does not declare, so that
// mixedType can infer one.
type digits struct {
	// whole and scale are the most digits before and after the point.
	whole, scale int
	// large is true if there is an integer beyond 2^53, which a DOUBLE may round.
	large bool
}

// note counts the digits of a JSON value if it is a number.
func (d *digits) note(value []byte) {
	v, err := row.FromJSON(value)
	if err != nil || !v.IsNumber() {
		return
	}
	d.large = d.large || v.Kind() == row.IsInt && (v.Int() > 1<<53 || v.Int() < -1<<53)
	// An exponent hides the digits, so the number is written out. If no DECIMAL holds it, whole
	// gets a value that rules that type out.
	if bytes.ContainsAny(value, "eE") {
		if v, err = v.As(row.Decimal); err != nil {
			d.whole = types.MaxPrecision + 1
			return
		}
		value = v.Text()
	}
	whole, fraction, _ := bytes.Cut(bytes.TrimLeft(value, "-0"), []byte("."))
	d.whole, d.scale = max(d.whole, len(whole)), max(d.scale, len(fraction))
}

// mixedType returns the type of a column that has fractions. It is DOUBLE unless that could round
// one of the column's integers. Then it is a DECIMAL, or STRING if the digits exceed any DECIMAL.
func (d *digits) mixedType() types.Type {
	switch {
	case !d.large:
		return types.Of(types.Double)
	case d.whole+d.scale > types.MaxPrecision:
		return types.Of(types.String)
	}
	return types.DecimalOf(d.whole+d.scale, d.scale)
}
