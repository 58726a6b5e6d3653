package aggregate

import (
	"encoding/binary"

	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
)

// isSummary reports whether package accumulate implements f. The text of such a column is the
// accumulator of that one field, and it is empty before the first value.
func (f Function) isSummary() bool { return f >= ApproxDistinct }

// summary returns the accumulator of a summary column.
func (v *value) summary(column int) []byte {
	if len(v.texts[column]) == 0 {
		return v.summaries[column].Empty()
	}
	return v.texts[column]
}

// addToSummary adds a value to a summary column. It may change the stored bytes in place, so it must
// follow every column that can refuse the record.
func (v *value) addToSummary(column int, x []row.Value) error {
	text, err := v.summaries[column].Add(v.summary(column), x, nil)
	if err != nil {
		return err
	}
	v.grown = v.grown || len(text) != len(v.texts[column])
	v.texts[column] = text
	binary.BigEndian.PutUint64(v.accumulator(v.fixed, column), uint64(len(text)))
	return nil
}

// output returns the result of any column.
func (v *value) output(column int) (row.Value, error) {
	if v.hasLongTotal(column) {
		return v.exactResult(column)
	}
	if !v.functions[column].isSummary() {
		return v.result(column), nil
	}
	var result [1]row.Value
	err := v.summaries[column].Results(v.summary(column), result[:])
	return result[0], err
}

// fitsSummary is Fits for two fields with the same summary function.
func (f Field) fitsSummary(function Function, now Field) Fit {
	switch shared := accumulate.Function(function); {
	case function == ApproxDistinct:
		f.Function, now.Function = CountDistinct.String(), CountDistinct.String()
		return f.Fits(now)
	case shared.Deviates() && f.isDecimal() != now.isDecimal(), shared.Collects() && f.Parameter != now.Parameter,
		(shared.Sorts() || shared.Distinct() || function == CollectOnce) && f.Type != now.Type:
		return Never
	}
	return Always
}

// shared returns the column as package accumulate has it.
func (c Column) shared() accumulate.Column {
	return accumulate.Column{
		Name: c.Name, Function: accumulate.Function(c.Function), Argument: c.Argument, Parameter: c.Parameter,
	}
}
