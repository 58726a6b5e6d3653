package protobuf

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/weirstream/weir/internal/formats/schema"
)

// A record may have been written with another version of a message than the job reads with. This
// file pairs the fields of the two versions, and lists the changes that make them incompatible.
// Throughout, w is the writer's field and r is the reader's.

// class groups the kinds that have the same JSON form.
type class uint8

const (
	intClass class = iota
	boolClass
	enumClass
	floatClass
	stringClass
	bytesClass
	messageClass
)

// classOf returns the class of f's kind. All sizes and encodings of integers are intClass.
func classOf(f protoreflect.FieldDescriptor) class {
	switch f.Kind() {
	case protoreflect.BoolKind:
		return boolClass
	case protoreflect.EnumKind:
		return enumClass
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		return floatClass
	case protoreflect.StringKind:
		return stringClass
	case protoreflect.BytesKind:
		return bytesClass
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return messageClass
	}
	return intClass
}

func isZigZag(f protoreflect.FieldDescriptor) bool {
	return f.Kind() == protoreflect.Sint32Kind || f.Kind() == protoreflect.Sint64Kind
}

// sameEncoding reports whether a value of w is also a value of r by Protobuf's rules.
func sameEncoding(w, r protoreflect.FieldDescriptor) bool {
	switch {
	case wireType(w.Kind()) != wireType(r.Kind()) || isZigZag(w) != isZigZag(r):
		return false
	case wireType(w.Kind()) == protowire.VarintType:
		// Integers, bools and enums can be read as each other.
		return true
	case w.Message() != nil && r.Message() != nil:
		// Wrappers of different types, such as Int32Value and StringValue, share bareShape, so their
		// names must match too.
		return shapeOf(w.Message()) == shapeOf(r.Message()) &&
			(shapeOf(w.Message()) != bareShape || w.Message().FullName() == r.Message().FullName())
	case w.Message() != nil || r.Message() != nil:
		return false
	}
	// A fixed-width integer has the wire type of a float, but its bits mean something else.
	return (classOf(w) == floatClass) == (classOf(r) == floatClass)
}

// holdsAll reports whether r has room for as many values as w. A map needs a map, and a list needs a
// list. A single value also fits into a list.
func holdsAll(w, r protoreflect.FieldDescriptor) bool {
	return w.IsMap() == r.IsMap() && (!w.IsList() || r.IsList())
}

// convertible reports whether the decoder can give the values of w the JSON form of r. It knows the
// writer's schema, so the encodings may differ.
func convertible(w, r protoreflect.FieldDescriptor) bool {
	return holdsAll(w, r) && (sameEncoding(w, r) || classOf(w) == classOf(r) && w.Message() == nil)
}

func nameOf(fields fieldPair) string {
	if fields.reader != nil {
		return string(fields.reader.Name())
	}
	return string(fields.writer.Name())
}

// matchFields pairs fields by number, in the reader's order. The fields that only the writer has
// follow, unless the reader uses their names for other numbers. If a field has the same number
// and name in both, but its values cannot be converted to the reader's type, it keeps the writer's
// type, so that its value is not lost.
func matchFields(messages messagePair) (matched []fieldPair) {
	writer, reader := messages.writer.Fields(), messages.writer.Fields()
	if messages.reader != nil {
		reader = messages.reader.Fields()
	}
	for r := range each(reader) {
		switch w := writer.ByNumber(r.Number()); {
		case w != nil && convertible(w, r):
			matched = append(matched, fieldPair{w, r})
		case w != nil && w.Name() == r.Name():
			matched = append(matched, fieldPair{writer: w})
		default:
			matched = append(matched, fieldPair{reader: r})
		}
	}
	for w := range each(writer) {
		// Add w if the loop above has not paired it, and if its name is still free.
		if r := reader.ByNumber(w.Number()); reader.ByName(w.Name()) == nil && (r == nil || !convertible(w, r)) {
			matched = append(matched, fieldPair{writer: w})
		}
	}
	return matched
}

// selectFields chooses the fields to decode. The result shown has those that wanted names, or all
// if wanted is nil. The result hidden has the other members of their oneofs. The decoder must scan
// those too, because a later member of a oneof in the payload clears an earlier one.
func selectFields(messages messagePair, wanted []string) (shown []fieldPair, hidden []protoreflect.FieldDescriptor) {
	isShown := map[protoreflect.Descriptor]bool{}
	for _, fields := range matchFields(messages) {
		if wanted == nil || slices.Contains(wanted, nameOf(fields)) {
			shown = append(shown, fields)
			isShown[fields.writer], isShown[oneofOf(fields.writer)] = true, true
		}
	}
	for f := range each(messages.writer.Fields()) {
		if o := oneofOf(f); o != nil && isShown[o] && !isShown[f] {
			hidden = append(hidden, f)
		}
	}
	return shown, hidden
}

// Conflicts implements schema.Message. It returns the reasons why m cannot read writer's payloads.
func (m *message) Conflicts(writer schema.Message) []string {
	w := descriptorOf(writer)
	if w == nil {
		return []string{rootPath + ": the earlier schema is not Protobuf"}
	}
	c := conflicts{seen: map[messagePair]bool{}}
	c.messages("", messagePair{w, m.descriptor}, 0)
	return c.reasons
}

// Resembles implements schema.Message. It reports whether writer may be m under another name: the
// two share a field, and have no conflicts. Equal field numbers prove nothing, because most messages
// number their fields from 1. So each number that both use must have the same field name in both.
func (m *message) Resembles(writer schema.Message) bool {
	other, shared := descriptorOf(writer), false
	if other == nil {
		return false
	}
	for r := range each(m.descriptor.Fields()) {
		w := other.Fields().ByNumber(r.Number())
		if w != other.Fields().ByName(r.Name()) {
			return false
		}
		shared = shared || w != nil
	}
	return shared && len(m.Conflicts(writer)) == 0
}

// Missing implements schema.Message. It returns the fields of m that get no value from writer.
func (m *message) Missing(writer schema.Message) (names []string) {
	other := descriptorOf(writer)
	if other == nil {
		return nil
	}
	for _, fields := range matchFields(messagePair{other, m.descriptor}) {
		if fields.writer == nil {
			names = append(names, nameOf(fields))
		}
	}
	return names
}

// KeepsColumns reports whether each column of earlier, a bound Protobuf message, is still a field of
// latest, under any name.
func KeepsColumns(earlier, latest schema.Message) bool {
	return keepsFields(messagePair{descriptorOf(latest), descriptorOf(earlier)}, viewOf(earlier).Columns)
}

// keepsFields reports whether the writer has a value for each field of the reader that want declares.
func keepsFields(messages messagePair, want *schema.Type) bool {
	for r := range each(messages.reader.Fields()) {
		column, w := wantedField(want, string(r.Name())), messages.writer.Fields().ByNumber(r.Number())
		if column == nil {
			continue
		}
		if w == nil || !convertible(w, r) || movesName(messages, w, r) {
			return false
		}
		column = wantedValue(r, column)
		if r.IsMap() {
			w, r = w.MapValue(), r.MapValue()
		}
		if !convertible(w, r) || r.Message() != nil && !keepsFields(messagePair{w.Message(), r.Message()}, column) {
			return false
		}
	}
	return true
}

// movesName reports whether w and r, which have one number, differ in a name that the other message has
// for another field. The fields have then been renumbered, and w has other data than r.
func movesName(p messagePair, w, r protoreflect.FieldDescriptor) bool {
	return w.Name() != r.Name() &&
		(p.reader.Fields().ByName(w.Name()) != nil || p.writer.Fields().ByName(r.Name()) != nil)
}

// rootPath is the path of the whole value in a reason.
const rootPath = "the value"

// reasons collects sentences about fields.
type reasons []string

func (r *reasons) add(path, format string, args ...any) {
	if path == "" {
		path = rootPath
	}
	*r = append(*r, path+": "+fmt.Sprintf(format, args...))
}

func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// conflicts compares each pair of messages once.
type conflicts struct {
	reasons
	seen map[messagePair]bool
}

// messages adds the reasons why the reader cannot read the writer's payloads, and descends into
// nested messages. Fields are matched by number. path is the path of the message. A pair that was
// compared before is skipped, which ends the recursion of recursive messages. The two limits bound
// the work for huge schemas.
func (c *conflicts) messages(path string, messages messagePair, depth int) {
	if c.seen[messages] || depth > schema.MaxDepth || len(c.seen) > maxPlannedFields {
		return
	}
	c.seen[messages] = true
	for r := range each(messages.reader.Fields()) {
		at, w := join(path, string(r.Name())), messages.writer.Fields().ByNumber(r.Number())
		switch {
		case r.Cardinality() == protoreflect.Required && (w == nil || w.Cardinality() != protoreflect.Required):
			c.add(at, "the field is required, but the writer may leave it out")
		case w == nil:
		case !holdsAll(w, r) || !sameEncoding(w, r):
			c.add(at, "field number %d is written as %s and cannot be read as %s", r.Number(), typeName(w), typeName(r))
		case w.Message() != nil:
			c.messages(at, messagePair{w.Message(), r.Message()}, depth+1)
		}
	}
	for o := range each(messages.reader.Oneofs()) {
		c.oneof(path, o, messages.writer)
	}
}

// oneof adds a reason for members of the reader's oneof o that the writer can set together, because
// they are not in one oneof there. The reader would keep only one of the values.
func (c *conflicts) oneof(path string, o protoreflect.OneofDescriptor, writer protoreflect.MessageDescriptor) {
	var first protoreflect.FieldDescriptor
	for r := range each(o.Fields()) {
		switch w := writer.Fields().ByNumber(r.Number()); {
		case w == nil:
		case first == nil:
			first = w
		case oneofOf(w) == nil || oneofOf(w) != oneofOf(first):
			c.add(join(path, string(r.Name())), "the field shares the oneof %s with %s, but the writer may set both",
				o.Name(), first.Name())
		}
	}
}

// typeName returns the type of f as .proto text has it.
func typeName(f protoreflect.FieldDescriptor) string {
	switch {
	case f.IsMap():
		return fmt.Sprintf("map<%s, %s>", f.MapKey().Kind(), elementName(f.MapValue()))
	case f.IsList():
		return "repeated " + elementName(f)
	}
	return elementName(f)
}

func elementName(f protoreflect.FieldDescriptor) string {
	switch {
	case f.Kind() == protoreflect.GroupKind:
		return "group " + string(f.Message().FullName())
	case f.Message() != nil:
		return string(f.Message().FullName())
	case f.Enum() != nil:
		return string(f.Enum().FullName())
	}
	return f.Kind().String()
}
