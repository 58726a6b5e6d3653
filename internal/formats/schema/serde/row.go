package serde

import (
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/record"
)

// Bind prepares EncodeRow for rows with the given columns, and reports whether e can take them.
func (e *Encoder) Bind(columns []string) bool {
	e.rows, _ = e.payload.(schema.RowEncoder)
	return e.rows != nil && e.rows.Bind(columns)
}

// EncodeRow appends what EncodeCopy gives for the JSON object of a row. If it reports false, EncodeCopy
// has the result or the error. Bind must have reported true.
func (e *Encoder) EncodeRow(dst []byte, row []schema.Cell, headers []record.Header, isSourceValue bool) ([]byte, bool) {
	if _, found := e.originalIn(headers, isSourceValue); found {
		return dst, false
	}

	var ok bool
	out := append(dst, e.prefix...)
	if e.guided == nil {
		out, ok = e.rows.EncodeRow(out, row)
	} else {
		out, ok = e.guided.EncodeGuidedRow(out, row, e.guideWith(e.traceIn(headers)))
	}
	if !ok {
		return dst, false
	}
	return e.complete(out, len(dst)), true
}
