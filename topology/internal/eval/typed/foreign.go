package typed

import (
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/row"
)

// This file has the operations that the compiler of another language, such as SQL, needs besides
// Emit and Constant; see Code.Foreign.

// RecordPrefix marks the name of a column as that of an attribute of the record, such as its key. A
// plain name could instead mean a field, or the record's key under the name of the field that it
// was set from (scalar.NamedKey). One such attribute is the bool RecordPrefix + "tombstone".
const RecordPrefix = "record."

// KafkaTime follows RecordPrefix in the name of the timestamp that a record has in its topic.
const KafkaTime = "kafka_time"

// Branch calls the function compile, and returns the instructions that it has added as a separate
// Block, with its result. The caller runs that block only for some records, so no later instruction
// shares its registers: they may hold the values of an earlier record.
func (b *Builder) Branch(compile func() *Register) (Block, *Register) {
	start, outer := b.mark(), b.loads
	b.loads = nil
	x := compile()
	block := b.cut(start)
	b.loads = outer
	return block, x
}

// Buffer returns the slice into which an instruction writes the text of r. It is a pointer, because
// Builder.Release replaces the slice between runs.
func (r *Register) Buffer() *[]byte { return &r.buf }

// Small returns the int or the decimal in r, and reports whether r has a small one.
func (r *Register) Small() (decimal.Small, bool) {
	if r.Value.Kind() == row.IsInt {
		return decimal.SmallInt(r.Value.Int())
	}
	ok := r.Value.Kind() == row.IsDecimal && r.parseSmall()
	return r.small, ok
}

// SetSmall stores s if ok is true, and returns ok. The register keeps s beside its text, so that
// readers need not parse that. An instruction must therefore call SetSmall for all its decimals or
// for none, or else a reader could get the number of an earlier record.
func (r *Register) SetSmall(s decimal.Small, ok bool) bool {
	r.small, r.hasSmall = s, ok
	if ok {
		r.buf = s.Append(r.buf[:0])
		r.Value = row.OfDecimal(r.buf)
	}
	return ok
}

// NoteSmall records s as the decimal of a register whose Value already is the text of s.
func (r *Register) NoteSmall(s decimal.Small, ok bool) { r.small, r.hasSmall = s, ok }
