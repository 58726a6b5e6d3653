package protobuf

import (
	"cmp"
	"fmt"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/weirstream/weir/internal/formats/schema"
)

// Kafka compares keys by their bytes. This file tells which parts of a schema decide those bytes, so
// that an edit may rename a message or add a field, but not give a field of a key another number.

// encodings has the kinds that give a value the same bytes as some other kind does.
var encodings = map[protoreflect.Kind]string{
	protoreflect.Int32Kind: "a varint", protoreflect.Int64Kind: "a varint", protoreflect.EnumKind: "a varint",
	protoreflect.Uint32Kind: "a varint", protoreflect.Uint64Kind: "a varint",
	protoreflect.Sint32Kind: "a zigzag varint", protoreflect.Sint64Kind: "a zigzag varint",
	protoreflect.Sfixed32Kind: "fixed32", protoreflect.Sfixed64Kind: "fixed64",
}

// Wiring implements schema.Wired.
func (m *message) Wiring() map[string]string {
	all := map[string]string{}
	addWiring(all, "", m.descriptor, m.view.Columns)
	return all
}

// addWiring describes the fields of m that the record want has. prefix is the path of m.
func addWiring(all map[string]string, prefix string, m protoreflect.MessageDescriptor, want *schema.Type) {
	for f := range each(m.Fields()) {
		column := wantedField(want, string(f.Name()))
		if column == nil {
			continue
		}

		path := prefix + string(f.Name())
		all[path] = fmt.Sprintf("field %d as %s", f.Number(), cmp.Or(encodings[f.Kind()], f.Kind().String()))
		// With presence, the value 0 is written too.
		if f.HasPresence() {
			all[path] += " with presence"
		}
		if f.IsPacked() {
			all[path] += ", packed"
		}

		if f.IsMap() {
			f = f.MapValue()
			column = column.Element
		}
		column = wantedValue(f, column)
		switch {
		case f.Message() != nil:
			addWiring(all, path+".", f.Message(), column)
		case f.Enum() != nil && !isKind(column, schema.Int):
			for v := range each(f.Enum().Values()) {
				all[path+"."+string(v.Name())] = fmt.Sprint("number ", v.Number())
			}
		}
	}
}
