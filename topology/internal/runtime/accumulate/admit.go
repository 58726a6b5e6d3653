package accumulate

import (
	"bytes"
	"math"

	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/topology/row"
)

// The method Admit checks whether a value would make a sum overflow. Computing each new total would
// be slow, so it skips the values that cannot cause an overflow. A float below harmlessFloat is so
// small that adding it to the greatest float would round to that float again. A decimal is harmless
// if it has at most harmlessDigits characters, and the stored total has at most harmlessWords words
// of 8 bytes. Four words hold at most 78 digits, so the new total stays far below the 100 digits
// that decimal.MaxDigits allows before the point.
const (
	harmlessFloat  = 0x1p900
	harmlessDigits = 70
	harmlessWords  = 4
)

// Admit returns an error if Add would take a sum out of range. It changes nothing. An operator with
// a result for each record can thus refuse the record, and keep the total.
func (a *Accumulators) Admit(acc []byte, values []row.Value) error {
	for _, i := range a.totals {
		if err := a.AdmitOne(acc, i, values[i]); err != nil {
			return err
		}
	}
	return nil
}

// AdmitOne returns an error if adding v to one field would take its sum out of range. It changes
// nothing. acc has at least Size bytes.
func (a *Accumulators) AdmitOne(acc []byte, column int, v row.Value) error {
	f := &a.fields[column]
	switch {
	case v.IsNull() || !f.mayOverflow():
		return nil
	// A decimal always goes on to the method try, which can read the size of the stored total.
	case f.argument == row.Decimal:
	// An int is harmless unless it makes the low 64 bits of the total wrap around.
	case v.Kind() == row.IsInt:
		if total := readInt(acc[f.start+lowAt:]); total+v.Int() >= total == (v.Int() >= 0) {
			return nil
		}
	case math.Abs(v.Float()) < harmlessFloat:
		return nil
	}
	return a.try(acc, column, v)
}

// mayOverflow reports whether the result can be out of range. An avg of ints or floats lies between
// its values, so it cannot. An avg of decimals divides their sum, which must be a valid decimal.
func (f *field) mayOverflow() bool {
	return f.kind == Sum || f.kind == Avg && f.argument == row.Decimal
}

// try adds v to a copy of one field's accumulator, and returns the error that computing its result
// gives. It skips that work for a harmless decimal.
func (a *Accumulators) try(acc []byte, column int, v row.Value) error {
	if err := a.split(acc, a.cells); err != nil {
		return err
	}
	f, c := &a.fields[column], a.cells[column]
	// Byte 3 of a stored total is its number of words; see the type exact. An empty tail is zero.
	isShort := len(v.Text()) <= harmlessDigits && (len(c.tail) < exactHeader || c.tail[3] <= harmlessWords)
	if f.argument == row.Decimal && isShort {
		return nil
	}

	trial := cell{slot: bytes.Clone(c.slot), tail: bytes.Clone(c.tail)}
	// A sum needs no position of the record, and the weight 1 adds the value instead of retracting it.
	if err := f.add(&trial, v, nil, 1); err != nil {
		return err
	}
	if _, err := f.result(trial); err != nil {
		return columnerror.Wrap(f.name, err)
	}
	return nil
}
