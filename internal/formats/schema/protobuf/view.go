package protobuf

import (
	"strings"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/weirstream/weir/internal/formats/schema"
)

// Some Protobuf types fit several SQL types. An enum is a name or a number, and a Timestamp is a time
// or a ROW of seconds and nanos. The columns of a table choose, so a message can be bound to them.
// Throughout, want is the part of the columns that a field or a message stands for. It is nil if
// there is no such column, and the JSON form is then the usual one.

// As implements schema.Adaptable.
func (m *message) As(v schema.View) schema.Message {
	typ := sync.OnceValue(func() *schema.Type { return typeOf(m.descriptor, v.Columns) })
	return &message{file: m.file, descriptor: m.descriptor, typ: typ, view: v}
}

// viewOf returns the zero View unless m is a Protobuf message.
func viewOf(m schema.Message) schema.View {
	if m, ok := m.(*message); ok {
		return m.view
	}
	return schema.View{}
}

func isKind(want *schema.Type, kind schema.Kind) bool { return want != nil && want.Kind == kind }

// wantedField returns the member of the record want that has the given name, or nil.
func wantedField(want *schema.Type, name string) *schema.Type {
	if want == nil {
		return nil
	}
	return want.Field(name)
}

// wantedValue returns the part of want, the type for the whole field f, that describes a single
// value of f.
func wantedValue(f protoreflect.FieldDescriptor, want *schema.Type) *schema.Type {
	if want != nil && f.Cardinality() == protoreflect.Repeated {
		return want.Element
	}
	return want
}

// shapeAs returns the JSON form of m for want. A well-known message of plain fields is an object of
// those fields if a record is wanted, as every message is in Flink.
func shapeAs(m protoreflect.MessageDescriptor, want *schema.Type) shape {
	s := shapeOf(m)
	holdsJSON := s == valueShape || s == bareShape && m.Fields().Get(0).Message() != nil
	if isKind(want, schema.Record) && !holdsJSON {
		return recordShape
	}
	return s
}

// absentAs returns the JSON of the reader's field r, whose plan is f, for a payload that lacks it.
func (c *planner) absentAs(f *field, r protoreflect.FieldDescriptor, want *schema.Type) string {
	switch repeated := r.Cardinality() == protoreflect.Repeated; {
	case c.absent == schema.AbsentUsual:
		return f.absent
	case c.absent == schema.AbsentNull && (repeated || r.HasPresence()):
		return "null"
	case c.absent == schema.AbsentNull, repeated:
		return f.absent
	case r.Message() == nil:
		return f.scalarDefault(r)
	// The default of a recursive message has no end, so it goes only as deep as the columns.
	case want == nil:
		return "null"
	}

	// A message with a required field has no default.
	p := c.plan(messagePair{writer: r.Message()}, want)
	if c.fields > maxPlannedFields || p.shape == recordShape && want.Kind != schema.Record {
		return "null"
	}
	empty, err := (&decoder{root: p}).Decode(nil, nil)
	if err != nil {
		return "null"
	}
	return string(empty)
}

// hasJavaName reports whether protoc's Java class for m has the given name, such as
// com.shop.OrderProto$Order. Flink's option protobuf.message-class-name is such a name. Any outer
// class is accepted, because its default is the name of a file, which a schema text does not have.
func hasJavaName(m protoreflect.MessageDescriptor, name string) bool {
	pkg := string(m.ParentFile().Package())
	own := strings.TrimPrefix(string(m.FullName()), pkg+".")
	if options, ok := m.ParentFile().Options().(*descriptorpb.FileOptions); ok && options.GetJavaPackage() != "" {
		pkg = options.GetJavaPackage()
	}

	class, inPackage := strings.CutPrefix(name, pkg+".")
	if !inPackage && pkg != "" {
		return false
	}
	_, inner, _ := strings.Cut(class, "$")
	own = strings.ReplaceAll(own, ".", "$")
	return class == own || inner == own
}
