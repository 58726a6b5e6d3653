package filetable

import (
	"errors"
	"io"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/rowfile"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/decode"
)

// readJSON reads an array of objects, or one object after another.
func (b *builder) readJSON() error {
	for rows := rowfile.NewJSON(b.text); ; {
		object, err := rows.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			_, err = lazyjson.Value(object)
		}
		switch syntax, invalid := errors.AsType[*lazyjson.SyntaxError](err); {
		case invalid:
			return b.errorAt(rows.Offset+syntax.Offset, "the text is not JSON, expected %s", syntax.Want)
		case err != nil:
			return b.errorAt(rows.Offset, "%w", err)
		case rows.Deletes:
			return b.errorAt(rows.Offset, "the line deletes a row; remove it, together with that row")
		}
		if err := b.addObject(b.text[rows.Offset:][:len(object)]); err != nil {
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
