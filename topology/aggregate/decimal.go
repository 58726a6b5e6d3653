package aggregate

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/row"
)

// addDecimal adds x to the total of a sum or avg column. The column's text holds the total.
func (v *value) addDecimal(column int, x row.Value) error {
	if total := v.texts[column]; len(total) > 0 {
		digits, err := decimal.Add(total, x.Text())
		if err != nil {
			return fmt.Errorf("the sum is out of range: %w", err)
		}
		x = row.OfDecimal(digits)
	}
	if v.functions[column] == Avg {
		increment(v.accumulator(v.fixed, column))
	}
	v.setDecimal(column, x)
	return nil
}

// setDecimal stores the value of a column, or the total of an avg column.
func (v *value) setDecimal(column int, x row.Value) {
	if v.functions[column] != Avg {
		v.set(column, x)
		return
	}
	binary.BigEndian.PutUint64(v.accumulator(v.fixed, column)[countSize:], uint64(len(x.Text())))
	v.texts[column], v.grown = x.Text(), true
}

// decimalAverage returns total / n for n > 0. It is null only if the stored total is corrupt.
func decimalAverage(total []byte, n uint64) row.Value {
	digits, err := decimal.Divide(total, strconv.AppendUint(nil, n, 10))
	if err != nil {
		return row.Value{}
	}
	return row.OfDecimal(digits)
}

// fitsDecimal is Fits for a field whose type changes to decimal or from decimal. A decimal does not
// convert back, because digits would be lost. count_distinct converts only ints: it would count the
// string "1.5" again as the decimal 1.5.
func (f Field) fitsDecimal(function Function) Fit {
	switch was, _ := row.ParseType(f.Type); {
	case was == row.Decimal, was == row.Bool:
		return Never
	case function != CountDistinct:
		return Checked
	case was == row.Int:
		return Always
	}
	return Never
}

// convertToDecimal sets a column to the decimal form of column source of from. A float converts to
// its shortest digits, so a sum keeps the rounding error that it has gathered.
func (v *value) convertToDecimal(column int, from *value, source int) error {
	x, err := from.output(source)
	if err != nil || x.IsNull() {
		return err
	}
	if v.functions[column] == Avg {
		acc := from.accumulator(from.fixed, source)
		copy(v.accumulator(v.fixed, column), acc[:countSize])
		if x, err = from.totals[source].Quotient(from.total(source), 1); err != nil {
			return err
		}
	}
	x, err = x.As(row.Decimal)
	if err == nil {
		v.setDecimal(column, x)
	}
	return err
}
