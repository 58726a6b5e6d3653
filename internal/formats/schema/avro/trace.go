package avro

import (
	"github.com/weirstream/weir/internal/formats/schema"
)

// JSON does not say which branch of a union a value had. A trace does, by the names of the types, so
// it also serves a sink with another version of the schema. Checkpoints store the traces of waiting
// records, so this form must not change:
//
//	trace = sized(name) {sized(label) sized(trace)}
//
// name is the full name of a named type, and else its kind, such as long. label is the name of a
// field or the key of a map, and is empty for an element of an array. The trace of a value is empty
// if it has no name, no parts and no choice of branches. Such a field is left out.

// Trace tells the types of a value and of its parts. The empty trace tells nothing.
type Trace []byte

// Tracer makes the traces of payloads. It belongs to one goroutine.
type Tracer struct{ decoder }

// NewTracer returns the tracer for payloads of writer, which has the names and the fields of a
// decoder with the same options. It returns nil if there can be no such Avro decoder.
func NewTracer(writer schema.Message, o schema.DecodeOptions) *Tracer {
	m, isAvro := writer.(*message)
	if !isAvro {
		return nil
	}
	if reader, ok := o.Reader.(*message); ok { // a trace follows the types, and not the columns
		o.Reader = reader.As(schema.View{})
	}
	d, err := m.newDecoder(o)
	if err != nil {
		return nil
	}
	return &Tracer{*d}
}

// Append appends the trace of a payload to dst. It appends nothing if the payload is corrupt, or if
// the trace would exceed schema.MaxDecodedBytes.
func (t *Tracer) Append(dst, payload []byte) []byte {
	t.cursor, t.limit = cursor{data: payload}, len(dst)+schema.MaxDecodedBytes
	out := t.trace(dst, t.root, 0)
	if t.err != nil {
		return dst
	}
	return out
}

func (t *Tracer) trace(dst []byte, s *step, depth int) []byte {
	isChosen := s.writer.isChoice()
	if s.form == kindUnion {
		i, ok := t.index(len(s.branches))
		if !ok {
			return dst
		}
		s = s.branches[i]
	}

	name := s.name
	if name == "" {
		name = kindNames[s.form]
	}
	switch {
	case depth > schema.MaxDepth || len(dst) > t.limit:
		t.fail(errTooLarge)
	case s.form == kindRecord && s.logical == logicalNone:
		return t.traceFields(appendText(dst, name), s, depth+1)
	case s.element != nil:
		return t.traceElements(appendText(dst, name), s, depth+1)
	default:
		t.skip(s.writer, depth)
	}
	if isChosen || s.name != "" {
		return appendText(dst, name)
	}
	return dst
}

func (t *Tracer) traceFields(dst []byte, s *step, depth int) []byte {
	for i := range s.members {
		if m := &s.members[i]; m.step == nil {
			t.skip(m.typ, depth)
		} else {
			dst = t.traceField(dst, m.label[1:len(m.label)-len(`":`)], m.step, depth)
		}
	}
	for _, m := range s.filled {
		rest := t.cursor
		t.cursor = cursor{data: m.field.defaultValue, err: rest.err}
		dst = t.traceField(dst, m.field.name, m.step, depth)
		rest.err = t.err
		t.cursor = rest
	}
	return dst
}

func (t *Tracer) traceField(dst []byte, name string, s *step, depth int) []byte {
	labelled := appendText(dst, name)
	out := t.trace(labelled, s, depth)
	if len(out) == len(labelled) {
		return out[:len(dst)]
	}
	return closeSized(out, len(labelled))
}

func (t *Tracer) traceElements(dst []byte, s *step, depth int) []byte {
	var b block
	for t.next(&b, s.writer.hasEmptyElements()) {
		var key []byte
		if s.form == kindMap {
			key = t.sized()
		}
		dst = appendSized(dst, key)
		dst = closeSized(t.trace(dst, s.element, depth), len(dst))
	}
	return dst
}

func appendText(dst []byte, text string) []byte { return append(appendInt(dst, len(text)), text...) }

// open returns the name in t, and a cursor at its parts.
func (t Trace) open() (name []byte, parts cursor) {
	if len(t) == 0 {
		return nil, parts
	}
	parts.data = t
	name = parts.sized()
	return name, parts
}

// nextPart reads a label and its trace. The trace is empty after the last part.
func (c *cursor) nextPart() (label []byte, part Trace) {
	if c.err != nil || c.remaining() == 0 {
		return nil, nil
	}
	label = c.sized()
	return label, c.sized()
}

// field returns the trace of a field of a record.
func (t Trace) field(name string) Trace {
	for _, parts := t.open(); parts.err == nil && parts.remaining() > 0; {
		if label, part := parts.nextPart(); string(label) == name {
			return part
		}
	}
	return nil
}

// member returns the trace of a member of a ROW, which is a field, or is named after the branch that
// has the trace t; see columns.go.
func (t Trace) member(name string) Trace {
	own, _ := t.open()
	if part := t.field(name); part != nil || name != string(own) && name != shortName(string(own)) {
		return part
	}
	return t
}

// entries returns the traces of the values of a map by their keys, or nil for the empty trace.
func (t Trace) entries() (byKey map[string]Trace) {
	for _, parts := t.open(); parts.err == nil && parts.remaining() > 0; {
		key, part := parts.nextPart()
		if len(part) == 0 {
			continue
		}
		if byKey == nil {
			byKey = map[string]Trace{}
		}
		byKey[string(key)] = part
	}
	return byKey
}

// Copy tells which parts of a sink's value are unchanged parts of a source's value.
type Copy struct {
	// Fields has the copies among the fields of a record. It is nil if the whole value is a copy.
	Fields map[string]*Copy
	// From is the path in the source's value, if Fields is nil.
	From []string
}

// Add notes that the part at the path to is a copy of the part at the path from.
func (c *Copy) Add(to, from []string) {
	if len(to) == 0 {
		c.From = from
		return
	}
	if c.Fields == nil {
		c.Fields = map[string]*Copy{}
	}
	if c.Fields[to[0]] == nil {
		c.Fields[to[0]] = new(Copy)
	}
	c.Fields[to[0]].Add(to[1:], from)
}

// AppendTrace appends the trace of the sink's value, given that of the source's value.
func (c *Copy) AppendTrace(dst []byte, source Trace) []byte {
	if c.Fields == nil {
		for _, name := range c.From {
			source = source.member(name)
		}
		return append(dst, source...)
	}

	dst = appendText(dst, "")
	for name, field := range c.Fields {
		dst = appendText(dst, name)
		dst = closeSized(field.AppendTrace(dst, source), len(dst))
	}
	return dst
}
