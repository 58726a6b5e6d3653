package accumulate

import (
	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/row"
)

// retype converts the stored state of one aggregate function after an edit has changed the type of
// its argument, as when sum(price) goes from ints to decimals. c is that state, from describes the
// stored field, and to describes the new one.
//
// It fails if a stored value does not fit the new type. Only sum, avg, first, last, min and max are
// converted. The bytes of the other functions do not depend on the type of the argument.
func retype(c cell, from, to *field) (cell, error) {
	var order []byte
	stored := from.function
	switch f := stored.(type) {
	case *sum:
		// The stored bytes stay valid unless the values become decimals, or a sum must become an
		// int.
		if to.argument != row.Decimal && (f.average || to.argument != row.Int) {
			return c, nil
		}
		stored = new(sum) // read an avg as a sum, because the total is what must be converted
	case *edge:
		order, _, _ = sized.Cut(c.tail) // stored.result reports a corrupt tail below
	case *extreme:
	default:
		return c, nil
	}
	// Convert the total or the kept value, and add it to an empty cell as one value.
	v, err := stored.result(c)
	if err == nil {
		v, err = v.As(to.argument)
	}
	converted := cell{slot: make([]byte, to.end-to.start)}
	if err != nil || v.IsNull() {
		return converted, err
	}
	err = to.add(&converted, v, order, 1)
	// The slot of a sum starts with the number of its values. Adding the total as one value has set
	// that to 1, which would make an average wrong, so the stored number is put back.
	if _, counts := stored.(*sum); counts {
		putInt(converted.slot, readInt(c.slot))
	}
	return converted, err
}
