package typed

import (
	bytewise "encoding/binary"
	"math/bits"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

// maxParts limits the parts that a Parts finds.
const maxParts = 32

// Parts locates the first parts of a text in one pass, for all expressions that read one of them.
// The parts are the texts between separators, as in split(path, "/")[2].
type Parts struct {
	text *Register
	// Part i begins at starts[i], and ends one byte before starts[i+1]. wanted is the number of
	// parts that the expressions need, and found is how many of those the current text has.
	starts        [maxParts + 1]int
	wanted, found int
	// plain is true if the parts that were found are known to need no escape sequence in a JSON
	// string, so that they can be written without a further check.
	plain bool
}

// Split returns the parts of text up to the given index. It returns nil unless separator is one
// constant byte and index is a small constant.
func (b *Builder) Split(text, separator, index *Register) *Parts {
	by, n := separator.Value.Text(), index.Value.Int()
	if !separator.constant || len(by) != 1 || !index.constant || index.Value.Kind() != row.IsInt ||
		n < 0 || n >= maxParts {
		return nil
	}
	p := b.Emit("split", func(out *Register) Instruction {
		out.parts = &Parts{text: text}
		return func() bool {
			out.parts.find(by[0])
			return true
		}
	}, text, separator).parts
	p.wanted = max(p.wanted, int(n)+1)
	return p
}

// find locates the first p.wanted parts of the text. It examines eight bytes at a time: the XOR
// turns each separator into a zero byte, and zeros has the highest bit of each such byte. The
// second loop handles the remaining bytes, and the end of the text, which ends the last part.
func (p *Parts) find(separator byte) {
	const ones, low = 0x0101010101010101, 0x7f7f7f7f7f7f7f7f
	text, n, at := p.text.Value.Text(), 0, 0
	for ; at+8 <= len(text) && n < p.wanted; at += 8 {
		w := bytewise.LittleEndian.Uint64(text[at:]) ^ ones*uint64(separator)
		for zeros := ^((w&low + low) | w | low); zeros != 0 && n < p.wanted; zeros &= zeros - 1 {
			n++
			p.starts[n] = at + bits.TrailingZeros64(zeros)/8 + 1
		}
	}
	for ; at <= len(text) && n < p.wanted; at++ {
		if at == len(text) || text[at] == separator {
			n++
			p.starts[n] = at + 1
		}
	}
	// Only the found parts must be plain. But IsPlain is faster for at least 32 bytes than for fewer,
	// so the check includes further bytes to reach that length.
	const vector = 32
	checked := text[:min(len(text), max(p.starts[n]-1, vector))]
	p.found, p.plain = n, p.text.Value.Kind() == row.IsString && len(text) > 0 && lazyjson.IsPlain(checked)
}

// Select returns the instruction that stores part n in out. That instruction calls general unless the
// part exists and is plain. p may be nil.
func (p *Parts) Select(out *Register, n int64, general Instruction) Instruction {
	if p == nil {
		return general
	}
	return func() bool {
		if out.Plain = p.plain && n < int64(p.found); !out.Plain {
			return general()
		}
		out.Value = row.OfText(p.text.Value.Text()[p.starts[n] : p.starts[n+1]-1])
		return true
	}
}
