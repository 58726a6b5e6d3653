package aggregate

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
)

// rowMaker turns accumulators into result rows.
type rowMaker struct {
	schema       row.Schema
	accumulators *accumulate.Accumulators
	// formulas is nil if the results of the accumulators are the fields of schema.
	formulas *accumulate.Evaluator
	// unread has the indexes of the fields in schema that nothing downstream reads, which stay null.
	// wanted has the indexes of the accumulators whose results are computed. With formulas, those
	// are all of them, because a formula may use any.
	wanted, unread []int
	// results has one value for each accumulator. It and buf are reused for each row.
	results []row.Value
	buf     []byte
}

// newRowMaker returns a rowMaker for rows of schema. results is the number of calls in a.
func newRowMaker(schema row.Schema, a *accumulate.Accumulators, results int, formulas *accumulate.Evaluator) rowMaker {
	m := rowMaker{schema: schema, accumulators: a, formulas: formulas, results: make([]row.Value, results)}
	for i, column := range schema.Columns {
		if column.Unread {
			m.unread = append(m.unread, i)
		}
	}
	for i := range results {
		if formulas != nil || !slices.Contains(m.unread, i) {
			m.wanted = append(m.wanted, i)
		}
	}
	return m
}

// row builds the result row for the accumulator acc, in the memory of b.
func (m *rowMaker) row(b *record.Batch, acc []byte) ([]byte, error) {
	if err := m.accumulators.ResultsOf(acc, m.wanted, m.results); err != nil {
		return nil, err
	}
	fields, err := m.formulas.Row(m.results, 0)
	if err != nil {
		return nil, err
	}

	for _, i := range m.unread {
		fields[i] = row.Value{}
	}
	if m.buf, err = m.schema.Append(m.buf[:0], fields); err != nil {
		return nil, err
	}
	return format.Copy(b, m.buf), nil
}
