package typed

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// Object locates the members of a JSON text in one pass, for all expressions that read a member of
// that text.
type Object struct {
	finder *lazyjson.Finder
	spans  []lazyjson.Span
	// Valid is true if the text is JSON. An invalid text has no members.
	Valid bool
}

// Member returns the Object for the texts in x, and the index of its member called name. All calls
// for the same x share one instruction, and each adds its name to those that the instruction finds.
// x must not be nil.
func (b *Builder) Member(x *Register, name string) (o *Object, index int) {
	o = b.Pure("object", func(out *Register) Instruction {
		out.object = &Object{finder: lazyjson.NewFinder(nil)}
		return func() bool {
			out.object.locate(x.Value.Text())
			return true
		}
	}, x).object

	names := o.finder.Names()
	if i := slices.Index(names, name); i >= 0 {
		return o, i
	}
	o.finder = lazyjson.NewFinder(append(names, name))
	o.spans = append(o.spans, lazyjson.Span{})
	return o, len(names)
}

func (o *Object) locate(text []byte) {
	o.Valid = len(text) > 0 && o.finder.Locate(text, o.spans) == nil
	if !o.Valid {
		clear(o.spans)
	}
}

// Span returns the place of a member in the current text.
func (o *Object) Span(index int) lazyjson.Span { return o.spans[index] }
