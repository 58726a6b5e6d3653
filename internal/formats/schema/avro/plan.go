package avro

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
)

// An Avro payload can be read only with the schema of its writer, while the job's expressions
// expect the fields of the reader's schema. This file compares the two once, and compiles a graph
// of steps. Each step tells the decoder how to turn one value into JSON, or to skip it.

var errTooComplex = errors.New("the schemas are too complex to compare")

// step decodes one value.
type step struct {
	// writer tells how the value is encoded. form and annotation tell which JSON it becomes.
	writer *node
	form   kind
	annotation
	element  *step
	branches []*step
	// symbols are JSON strings.
	symbols []string
	members []member
	// defaults has the JSON members that only the reader has, each followed by a comma.
	defaults []byte
	// filled has the fields of those members.
	filled []missingField
	// name is the full name of a record: the reader's, if that has renamed it.
	name string
	// lead is the start of the object of a step with formRow.
	lead string
}

// member is a field of the writer's record.
type member struct {
	*field
	// label is the quoted name and a colon.
	label string
	// step is nil if the field is skipped.
	step *step
	// skipsSized tells that the field is a string or bytes, and is skipped.
	skipsSized bool
}

// planner compiles steps. It makes one step for each pair of types, which ends recursion.
type planner struct {
	steps map[pair]*step
	// unfilled has the defaults to convert to JSON. That needs steps, so it waits until all are
	// complete.
	unfilled []missingField
	work     int
}

// missingField is a field with a default that only the reader has. record is the step that outputs
// the default, and step decodes it.
type missingField struct {
	record *step
	field  *field
	step   *step
}

// NewDecoder implements schema.Message.
func (m *message) NewDecoder(o schema.DecodeOptions) (schema.Decoder, error) {
	d, err := m.newDecoder(o)
	if err != nil {
		return nil, err
	}
	return d, nil
}

func (m *message) newDecoder(o schema.DecodeOptions) (*decoder, error) {
	var reader *node
	if o.Reader != nil {
		other, ok := o.Reader.(*message)
		if !ok {
			return nil, errOtherFormat
		}
		reader = other.bound
	}
	p := planner{steps: map[pair]*step{}}
	root := p.root(m.root, reader, o.Fields)
	if p.work > maxResolutionWork {
		return nil, errTooComplex
	}
	return &decoder{root: root, key: o.Key}, p.fillDefaults()
}

// root compiles the top-level value. fields lists the top-level fields to decode, and nil means
// all. A recursive schema may use the top-level record again further down, where all its fields are
// needed. The top-level step therefore stays out of p.steps, so that it is not reused there.
//
// If no alternative of reader has the name of the writer's record, the record may have been
// renamed; see planner.renamed for the type that reads it then.
func (p *planner) root(writer, reader *node, fields []string) *step {
	if writer.kind == kindUnion {
		s := &step{writer: writer, form: kindUnion}
		for _, b := range writer.branches {
			s.branches = append(s.branches, p.root(b, reader, fields))
		}
		return s
	}
	if !writer.isObject() {
		return p.step(writer, reader)
	}
	s := &step{writer: writer, form: kindRecord}
	types, ok := p.resolve(writer, reader)
	if !ok {
		return s
	}
	wanted := func(name string) bool { return fields == nil || slices.Contains(fields, name) }
	if types.reader != nil {
		p.record(s, types.reader, wanted)
		return s
	}
	p.record(s, p.renamed(writer, reader), wanted)
	s.name = writer.name
	return s
}

// resolve pairs writer with the alternative of reader that reads it, which may be nil. A union of
// the writer keeps the whole reader, because each branch is resolved on its own. resolve reports
// false once maxResolutionWork is exceeded.
func (p *planner) resolve(writer, reader *node) (pair, bool) {
	if p.work > maxResolutionWork {
		return pair{}, false
	}
	if reader != nil && writer.kind != kindUnion {
		p.work += len(reader.branches)
		reader = decodedAs(writer, reader)
	}
	types := pair{writer, reader}
	if p.steps[types] == nil {
		p.work += types.resolutionWork()
	}
	return types, true
}

// step compiles a value. reader may be nil.
func (p *planner) step(writer, reader *node) *step {
	if reader != nil && reader.members != nil && writer.kind != kindUnion && writer.kind != kindNull {
		return p.rowStep(writer, reader)
	}
	types, ok := p.resolve(writer, reader)
	if !ok || p.steps[types] != nil {
		return p.steps[types]
	}
	reader = types.reader
	s := &step{writer: writer, name: writer.name}
	s.form, s.annotation = formOf(writer, reader)
	p.steps[types] = s
	switch {
	case writer.kind == kindUnion:
		for _, b := range writer.branches {
			s.branches = append(s.branches, p.step(b, reader))
		}
	case writer.kind == kindEnum:
		s.symbols = symbolsOf(writer, reader)
	case writer.isObject():
		p.record(s, reader, func(string) bool { return true })
	case writer.element != nil && reader != nil:
		s.element = p.step(writer.element, reader.element)
	case writer.element != nil:
		s.element = p.step(writer.element, nil)
	}
	return s
}

// formOf decides whose type gives the JSON form. Expressions expect the reader's, so that is the
// rule. The four empty cases keep the writer's type:
//   - There is no reader, or the type is an enum or contains other types.
//   - The writer has a logical type, and the reader has one too or has another kind. Only the
//     writer's scale or unit is right for its bytes.
//   - The writer has a string and the reader a decimal. Its text must not be read as the bytes
//     of an unscaled integer.
//   - The writer has a whole number and the reader a float.
func formOf(writer, reader *node) (kind, annotation) {
	switch {
	case reader == nil, writer.kind >= kindEnum:
	case writer.logical != logicalNone && (reader.logical != logicalNone || reader.kind != writer.kind):
	case writer.kind == kindString && reader.logical.isDecimal():
	case writer.kind <= kindLong && reader.kind > kindLong:
		// In JSON a whole number is valid where a float is expected. Converting it could lose digits.
	default:
		return reader.kind, reader.annotation
	}
	return writer.kind, writer.annotation
}

// symbolsOf returns the JSON string for each symbol of the writer's enum. A symbol that the reader
// lacks becomes the reader's default, if there is one, and otherwise stays.
func symbolsOf(writer, reader *node) []string {
	symbols := make([]string, len(writer.symbols))
	for i, symbol := range writer.symbols {
		if reader != nil && reader.defaultSymbol != "" {
			if _, known := reader.positions[symbol]; !known {
				symbol = reader.defaultSymbol
			}
		}
		symbols[i] = quote(symbol)
	}
	return symbols
}

func quote(text string) string { return string(lazyjson.AppendQuoted(nil, []byte(text))) }

// record fills in the members of s, the step of a record. reader may be nil. A wanted field is
// output under the reader's name for it. Any other field is skipped, which needs no member if it
// has no bytes. The wanted defaults of fields that only the reader has are queued for fillDefaults.
func (p *planner) record(s *step, reader *node, wanted func(name string) bool) {
	if reader == nil {
		reader = &node{name: s.writer.name}
	}
	s.name = reader.name
	matched, missing := decodedFields(s.writer, reader)
	for i, f := range s.writer.fields {
		name, typ := f.name, (*node)(nil)
		if matched[i] != nil {
			name, typ = matched[i].name, matched[i].typ
		}
		if wanted(name) {
			s.members = append(s.members, member{field: f, label: quote(name) + ":", step: p.step(f.typ, typ)})
		} else if f.typ.width != 0 {
			s.members = append(s.members, member{field: f, skipsSized: f.typ.isSized()})
		}
	}
	for _, f := range missing {
		switch {
		case !f.hasDefault || !wanted(f.name):
		case f.typ.isBound:
			p.unfilled = append(p.unfilled, missingField{s, f, p.step(f.typ, f.typ)})
		default:
			p.unfilled = append(p.unfilled, missingField{s, f, p.step(f.typ, nil)})
		}
	}
}

// fillDefaults converts the queued defaults to JSON, and adds each to the step of its record. It
// leaves out a default that has no JSON form, such as an empty big-decimal.
func (p *planner) fillDefaults() error {
	size := 0
	for _, m := range p.unfilled {
		d := decoder{root: m.step}
		text, err := d.Decode([]byte(quote(m.field.name)+":"), m.field.defaultValue)
		size += len(text)
		if size > schema.MaxDecodedBytes || errors.Is(err, errTooLarge) {
			return within(m.field.name, errTooLarge)
		}
		if err == nil {
			m.record.defaults = append(append(m.record.defaults, text...), ',')
			m.record.filled = append(m.record.filled, m)
		}
	}
	return nil
}
