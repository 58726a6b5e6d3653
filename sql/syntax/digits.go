package syntax

import "github.com/weirstream/weir/internal/facts/types"

// Digits decides whether a timestamp that is declared with more than three digits of a second keeps
// them, which makes its type Fine (see package types), or is cut to milliseconds. One that is
// declared as TIMESTAMP(6 EXACT) always keeps them. The zero value cuts, as expressions in
// sql("...") do, and as jobs do that began with plan version 0.
type Digits struct {
	// Keep is true if such a timestamp keeps its digits.
	Keep bool
	// Matter becomes true once the script has a timestamp whose type depends on Keep. Package lower
	// then also compiles a form in milliseconds, for jobs that began with plan version 0.
	Matter bool
}

// Timestamp returns the type that a precision declares.
func (d *Digits) Timestamp(k types.Kind, precision int) types.Type {
	t := types.TimestampOf(k, precision)
	d.Matter = d.Matter || t.Fine
	t.Fine = t.Fine && d.Keep
	return t
}

// Inferred returns the type of a column that comes from a schema.
func (d *Digits) Inferred(t types.Type) types.Type {
	d.Matter = d.Matter || t.HoldsFine()
	if d.Keep {
		return t
	}
	return t.InMillis()
}

// timestampType reads the precision after TIMESTAMP or TIMESTAMP_LTZ.
func (p *parser) timestampType(k types.Kind) types.Type {
	if !p.is("(") || p.peek(2).key != "EXACT" {
		return p.digits.Timestamp(k, p.precisionOr(6))
	}

	p.expect("(")
	precision := p.integer("precision", 0, 9)
	p.expect("EXACT")
	p.expect(")")
	return types.TimestampOf(k, precision)
}
