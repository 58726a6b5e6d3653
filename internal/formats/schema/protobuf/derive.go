package protobuf

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/weirstream/weir/internal/formats/schema"
)

const nameRule = "Protobuf allows only the letters A to Z, digits and _, and no digit at the start"

var (
	errUnknownType = errors.New("the type is not known, and google.protobuf.Value would round numbers; " +
		"give the field's type under schema.fields, or give a schema in schema.file")
	errNestedCollection = errors.New("a list or a map cannot directly hold a list or a map in Protobuf; " +
		"put the inner one into a record")
)

// derivedTypes gives the Protobuf type of a kind, and the file that declares it. Decimals use
// Confluent's type, because Confluent's Python client does not know google/type/decimal.proto.
var derivedTypes = map[schema.Kind]struct{ name, file string }{
	schema.Bool:           {"bool", ""},
	schema.Int:            {"int64", ""},
	schema.Float:          {"double", ""},
	schema.String:         {"string", ""},
	schema.Bytes:          {"bytes", ""},
	schema.UUID:           {"string", ""},
	schema.LocalTimestamp: {"string", ""},
	schema.Decimal:        {".confluent.type.Decimal", "confluent/type/decimal.proto"},
	schema.Timestamp:      {".google.protobuf.Timestamp", "google/protobuf/timestamp.proto"},
	schema.Date:           {".google.type.Date", "google/type/date.proto"},
	schema.Time:           {".google.type.TimeOfDay", "google/type/timeofday.proto"},
	schema.Any:            {".google.protobuf.Value", "google/protobuf/struct.proto"},
}

// Derive implements schema.Format. It returns proto3 text. earlier is the latest registered version
// of the message, or nil, and its fields keep their numbers. A type that is not a record becomes a
// message with the one field "value".
func (f format) Derive(name string, t *schema.Type, earlier schema.Message) (string, error) {
	full := protoreflect.FullName(name)
	switch {
	case !full.IsValid():
		return "", fmt.Errorf("%q cannot name a message: %s; set schema.record", name, nameRule)
	case isUnknown(t):
		return "", errors.New("the fields of the stream are not known; give their types under schema.fields, " +
			"or give a schema in schema.file")
	case isScalar(t):
		t = &schema.Type{Kind: schema.Record, Fields: []schema.Field{{Name: "value", Type: t}}}
	case t.Kind != schema.Record:
		return "", fmt.Errorf("the stream has %s, but a Protobuf message needs a record", describe(t))
	}
	d := deriver{imports: map[string]bool{}}
	lines, err := d.message(full.Name(), t.Fields, descriptorOf(earlier))
	if err != nil {
		return "", err
	}
	text := strings.Join(append(d.header(full.Parent()), lines...), "\n") + "\n"
	// Names that differ in JSON can still collide in Protobuf, as user_id and userId do.
	if _, err := f.Parse(schema.Source{Text: text}); err != nil {
		return "", fmt.Errorf("the derived schema is not valid; rename the field, or give a schema in schema.file: %w", err)
	}
	return text, nil
}

// deriver collects the imports of a derived schema.
type deriver struct{ imports map[string]bool }

func (d *deriver) header(pkg protoreflect.FullName) []string {
	lines := []string{`syntax = "proto3";`}
	if pkg != "" {
		lines = append(lines, fmt.Sprintf("package %s;", pkg))
	}
	for _, path := range slices.Sorted(maps.Keys(d.imports)) {
		lines = append(lines, fmt.Sprintf("import %q;", path))
	}
	return append(lines, "")
}

// draft is a message that is being derived.
type draft struct {
	// earlier is nil for a new message.
	earlier protoreflect.MessageDescriptor
	// taken holds the names of fields and nested messages.
	taken map[protoreflect.Name]bool
	// nested holds the lines of text of each nested message.
	nested map[protoreflect.Name][]string
	// last is the highest field number so far. reserved holds ranges that include their ends.
	last     protowire.Number
	reserved [][2]protowire.Number
}

// newDraft starts a message with the given fields. earlier is its previous version, or nil. The
// numbers of removed fields become reserved, so that no new field is read from old payloads. The
// earlier reserved ranges and extension ranges are reserved too.
func newDraft(fields []schema.Field, earlier protoreflect.MessageDescriptor) *draft {
	m := &draft{earlier: earlier, taken: map[protoreflect.Name]bool{}, nested: map[protoreflect.Name][]string{}}
	for _, f := range fields {
		m.taken[protoreflect.Name(f.Name)] = true
	}
	if earlier == nil {
		return m
	}
	for f := range each(earlier.Fields()) {
		m.last = max(m.last, f.Number())
		if !m.taken[f.Name()] {
			m.reserved = append(m.reserved, [2]protowire.Number{f.Number(), f.Number()})
		}
	}
	for _, ranges := range []protoreflect.FieldRanges{earlier.ReservedRanges(), earlier.ExtensionRanges()} {
		// A range of package protoreflect excludes its end.
		for r := range each(ranges) {
			m.reserved = append(m.reserved, [2]protowire.Number{r[0], r[1] - 1})
		}
	}
	slices.SortFunc(m.reserved, func(a, b [2]protowire.Number) int { return cmp.Compare(a[0], b[0]) })
	return m
}

func (m *draft) earlierField(name string) protoreflect.FieldDescriptor {
	if m.earlier == nil {
		return nil
	}
	return m.earlier.Fields().ByName(protoreflect.Name(name))
}

// wasOptional reports whether a field had presence in the earlier version. Such a field stays
// optional, because Apicurio's registry refuses a version that changes the presence of a field.
func (m *draft) wasOptional(name string) bool {
	f := m.earlierField(name)
	return f != nil && f.HasPresence()
}

// number returns the earlier number of a field, or one that no field has had.
func (m *draft) number(name string) protowire.Number {
	if f := m.earlierField(name); f != nil {
		return f.Number()
	}
	m.last++
	for moved := true; moved; {
		moved = false
		for _, r := range append(m.reserved, [2]protowire.Number{
			protowire.FirstReservedNumber, protowire.LastReservedNumber,
		}) {
			if r[0] <= m.last && m.last <= r[1] {
				m.last, moved = r[1]+1, true
			}
		}
	}
	return m.last
}

// nestedName returns the name for the message of a field, and that message's earlier version. The
// earlier name is kept if possible, because a schema registry treats a renamed message as a change
// of the field's type.
func (m *draft) nestedName(field string) (name protoreflect.Name, earlier protoreflect.MessageDescriptor) {
	if f := m.earlierField(field); f != nil {
		earlier = element(f).Message()
	}
	// The name can stay if the message was nested in this one, and no field or message has the name
	// yet.
	if earlier != nil && earlier.Parent() == m.earlier && !m.taken[earlier.Name()] {
		return earlier.Name(), earlier
	}
	for word := range strings.FieldsFuncSeq(field, func(r rune) bool { return r == '_' }) {
		name += protoreflect.Name(strings.ToUpper(word[:1]) + word[1:])
	}
	if !name.IsValid() {
		name = "Record" + name
	}
	// The new name must not collide with a field, with another nested message, with the entry
	// message of a map (whose name ends in Entry), or with a nested message of the earlier version,
	// which stays declared.
	for m.taken[name] || strings.HasSuffix(string(name), "Entry") ||
		m.earlier != nil && m.earlier.Messages().ByName(name) != nil {
		name += "Record"
	}
	return name, earlier
}

// message returns the lines of a message.
func (d *deriver) message(
	name protoreflect.Name, fields []schema.Field, earlier protoreflect.MessageDescriptor,
) ([]string, error) {
	m := newDraft(fields, earlier)
	var body []string
	for _, r := range m.reserved {
		if r[0] == r[1] {
			body = append(body, fmt.Sprintf("reserved %d;", r[0]))
		} else {
			body = append(body, fmt.Sprintf("reserved %d to %d;", r[0], r[1]))
		}
	}
	for _, f := range fields {
		line, err := d.field(m, f)
		if err != nil {
			return nil, within("."+f.Name, err)
		}
		body = append(body, line)
	}
	if err := d.keepUnused(m); err != nil {
		return nil, err
	}
	for _, nested := range slices.Sorted(maps.Keys(m.nested)) {
		body = append(body, m.nested[nested]...)
	}
	lines := []string{fmt.Sprintf("message %s {", name)}
	for _, line := range body {
		lines = append(lines, "  "+line)
	}
	return append(lines, "}"), nil
}

// keepUnused declares the earlier nested messages that no field needs now, without their fields.
// Confluent's registry refuses a schema that lacks a message of the version before.
func (d *deriver) keepUnused(m *draft) (err error) {
	if m.earlier == nil {
		return nil
	}
	for _, nested := range declared(m.earlier.Messages()) {
		if err == nil && !m.taken[nested.Name()] {
			m.nested[nested.Name()], err = d.message(nested.Name(), nil, nested)
		}
	}
	return err
}

// field returns the line that declares f in m, such as "optional string note = 3;". It adds the
// nested message and the imports that the field needs.
func (d *deriver) field(m *draft, f schema.Field) (string, error) {
	switch {
	case !protoreflect.Name(f.Name).IsValid():
		return "", errors.New("rename the field: " + nameRule)
	case isUnknown(f.Type):
		return "", errUnknownType
	}
	t, layout := f.Type, "%s"
	switch {
	case t.Kind == schema.List:
		t, layout = t.Element, "repeated %s"
	case t.Kind == schema.Map && !isUnknown(t.Element):
		// A map of unknown values does not get here: typeName makes it a google.protobuf.Struct.
		t, layout = t.Element, "map<string, %s>"
	case (t.Nullable || m.wasOptional(f.Name)) && isScalar(t) && derivedTypes[t.Kind].file == "":
		// Only a built-in scalar needs the keyword. A type from an imported file is a message, which
		// always has presence.
		layout = "optional %s"
	}
	name, err := d.typeName(m, f.Name, t)
	if err != nil {
		return "", err
	}
	options := ""
	// A map gets no options. They would apply to the map's own field, and not to its values.
	if f.Type.Kind != schema.Map {
		options = d.options(t)
	}
	return fmt.Sprintf("%s %s = %d%s;", fmt.Sprintf(layout, name), f.Name, m.number(f.Name), options), nil
}

// typeName returns the type of a field's values. Elements of unknown type are
// google.protobuf.Value, for which the encoder refuses a number that a double would round.
func (d *deriver) typeName(m *draft, field string, t *schema.Type) (_ string, err error) {
	kind := schema.Any
	switch {
	case isUnknown(t):
	case t.Kind == schema.Record:
		name, earlier := m.nestedName(field)
		m.taken[name] = true
		m.nested[name], err = d.message(name, t.Fields, earlier)
		return string(name), err
	case t.Kind == schema.Map && isUnknown(t.Element):
		d.imports[derivedTypes[kind].file] = true
		return ".google.protobuf.Struct", nil
	case !isScalar(t):
		return "", errNestedCollection
	default:
		kind = t.Kind
	}
	if file := derivedTypes[kind].file; file != "" {
		d.imports[file] = true
	}
	return derivedTypes[kind].name, nil
}

// options gives a decimal its precision and scale, as Kafka Connect expects them.
func (d *deriver) options(t *schema.Type) string {
	if isUnknown(t) || t.Kind != schema.Decimal || t.Precision == 0 {
		return ""
	}
	d.imports[metaPath] = true
	return fmt.Sprintf(` [(confluent.field_meta) = {params: [{key: "precision", value: "%d"}, {key: `+
		`"scale", value: "%d"}]}]`,
		t.Precision, t.Scale)
}
