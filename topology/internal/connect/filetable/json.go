package filetable

import (
	"bytes"
	"errors"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/decode"
)

// readJSON reads an array of objects, or one object after another.
func (b *builder) readJSON() error {
	for rest := b.text; ; {
		rest = bytes.TrimLeft(rest, " \t\r\n\ufeff")
		if len(rest) == 0 {
			return nil
		}
		at := len(b.text) - len(rest)
		end, err := lazyjson.Skip(b.text, at)
		if syntax, ok := errors.AsType[*lazyjson.SyntaxError](err); ok {
			return b.errorAt(syntax.Offset, "the text is not JSON, expected %s", syntax.Want)
		} else if err != nil {
			return b.errorAt(at, "%w", err)
		}
		rest = b.text[end:]
		if b.text[at] == '[' {
			err = lazyjson.Elements(b.text[at:end], b.addObject)
		} else {
			err = b.addObject(b.text[at:end])
		}
		if err != nil {
			return err
		}
	}
}

// offsetOf returns where a subslice of b.text begins. Both end at the same capacity, so the
// difference of the capacities is the offset.
func (b *builder) offsetOf(view []byte) int { return cap(b.text) - cap(view) }

// addObject adds a JSON object, which is a view into the text, to the table. It checks each member
// against its declared type, and normalizes declared times.
func (b *builder) addObject(object []byte) error {
	if object[0] != '{' {
		return b.errorAt(b.offsetOf(object),
			"the value is not an object, expected an array of objects, or an object on each line")
	}
	b.object = append(b.object[:0], '{')
	err := lazyjson.Members(object, func(member, value []byte) error {
		name := string(member)
		_, err := b.typed(name, value)
		if err == nil {
			b.object, err = decode.AppendDeclared(csvtext.AppendName(b.object, name), value, b.TypeOf(name))
		}
		if err != nil {
			return b.errorAt(b.offsetOf(value), "field %s: %w", name, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return b.add(b.offsetOf(object))
}
