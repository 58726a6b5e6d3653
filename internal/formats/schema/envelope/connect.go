package envelope

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// maxCachedBytes bounds the text of the schemas that a connectReader keeps. A full cache is emptied.
const maxCachedBytes = 1 << 20

// content is what a key or a value holds.
type content struct {
	// payload is valid JSON. It is the whole text if that is not wrapped.
	// wrapped is true if the text is an object of schema and payload. hasSchema is true if that
	// schema is not null. converter comes from the schema, and is nil if no value needs a
	// conversion.
	payload            []byte
	wrapped, hasSchema bool
	converter          *converter
}

// connectReader opens the envelope of Connect, which repeats its schema in every record.
type connectReader struct {
	// key is true for the reader of keys; see schema.DecodeOptions.Key.
	key bool
	// cache has the converter for the text of each schema. cachedBytes is the size of those texts.
	cache       map[string]*converter
	cachedBytes int
	// prefix is the text before the payload in the last record that had a schema, and last is the
	// converter of that schema. Comparing the prefix is much cheaper than scanning it.
	prefix []byte
	last   *converter
	// outer finds the members of a whole text, and inner those of a payload in its envelope.
	outer, inner *lazyjson.Finder
	// members are those of the last payload, if that is a change event.
	members members
	// row copies a row or a key, and oldRow the old row of a change event.
	row, oldRow rowCopier
	// ofEvents is true if the payloads are change events, and false if they are rows or keys.
	ofEvents bool
	// schema describes the schema of the last row or key.
	schema RowSchema
}

// members has the text of each member in memberNames, or nil.
type members [len(memberNames)][]byte

// The indexes of members. One scan serves the envelopes of Connect and of Debezium.
const (
	schemaMember = iota
	payloadMember
	opMember
	opTypeMember
	beforeMember
	afterMember
	sourceMember
	timeMember
)

var memberNames = [...]string{
	schemaMember: "schema", payloadMember: "payload", opMember: "op", opTypeMember: "op_type",
	beforeMember: "before", afterMember: "after", sourceMember: "source", timeMember: "ts_ms",
}

func newConnectReader(key bool) connectReader {
	return connectReader{
		key: key, outer: lazyjson.NewFinder(memberNames[:]), inner: lazyjson.NewFinder(memberNames[:]),
		row: rowCopier{lister: lazyjson.NewLister()},
	}
}

// listEventRows makes the scan of a change event list both its rows, which then need no further scan.
func (r *connectReader) listEventRows() {
	r.ofEvents, r.oldRow.lister = true, lazyjson.NewLister()
	for _, f := range []*lazyjson.Finder{r.outer, r.inner} {
		r.row.lister.Within(f, afterMember)
		r.oldRow.lister.Within(f, beforeMember)
	}
}

// list lists the members of a row or a key, and reports whether it could, which proves the text
// valid. It leaves a change event alone, whose rows are listed by its scan (listEventRows).
func (r *connectReader) list(text []byte) (names [][]byte, ok bool) {
	if !r.ofEvents {
		names, _, ok = r.row.lister.List(text)
	}
	return names, ok
}

// scanPayload validates a payload, and finds its members.
func (r *connectReader) scanPayload(payload []byte) error {
	if _, ok := r.list(payload); ok {
		return nil
	}
	return r.inner.Fields(payload, r.members[:])
}

// isBare is the fast path of read for a row or a key without an envelope. It reports whether it has
// listed text, and has found no payload in it. It does not try a text that begins like an envelope.
func (r *connectReader) isBare(text []byte) bool {
	if bytes.HasPrefix(text, []byte(`{"schema"`)) {
		return false
	}
	names, ok := r.list(text)
	return ok && !slices.ContainsFunc(names, func(name []byte) bool { return string(name) == "payload" })
}

// afterPrefix is the fast path of read. If text is exactly r.prefix, a valid payload and a closing
// brace, it scans and returns the payload. Otherwise, as with space around the payload or
// a further member after it, it returns nil.
func (r *connectReader) afterPrefix(text []byte) []byte {
	if len(r.prefix) == 0 || !bytes.HasPrefix(text, r.prefix) {
		return nil
	}

	payload, isClosed := bytes.CutSuffix(text[len(r.prefix):], []byte("}"))
	if !isClosed || len(lazyjson.Trim(payload)) < len(payload) || r.scanPayload(payload) != nil {
		return nil
	}
	return payload
}

// read splits a value into the schema and the payload of Kafka Connect. A value without that
// envelope is returned whole. The reader remembers the text before the last payload, so a record
// with the same schema needs no second parse of it.
func (r *connectReader) read(text []byte) (content, error) {
	if payload := r.afterPrefix(text); payload != nil {
		return content{payload, true, true, r.last}, nil
	}
	if r.isBare(text) {
		return content{payload: text}, nil
	}
	if err := r.outer.Fields(text, r.members[:]); err != nil {
		return content{}, err
	}

	definition, payload := r.members[schemaMember], r.members[payloadMember]
	// A plain row may have columns named schema and payload. In an envelope, the schema is an
	// object or null.
	if definition == nil || payload == nil || definition[0] != '{' && !isNull(definition) {
		payload = lazyjson.Trim(text)
		r.list(payload)
		return content{payload: payload}, nil
	}
	if err := r.scanPayload(payload); err != nil || isNull(definition) {
		return content{payload: payload, wrapped: true}, err
	}

	c, err := r.compile(definition)
	if err != nil {
		return content{}, fmt.Errorf("invalid schema in the Connect envelope: %w", err)
	}
	r.prefix = append(append(append(r.prefix[:0], `{"schema":`...), definition...), `,"payload":`...)
	r.last = c
	return content{payload, true, true, c}, nil
}

// compile returns the converter for the text of a schema, from the cache if possible.
func (r *connectReader) compile(text []byte) (*converter, error) {
	if c, ok := r.cache[string(text)]; ok {
		return c, nil
	}
	if len(text) > schema.MaxSchemaBytes {
		return nil, fmt.Errorf("it has %d bytes, and the limit is %d", len(text), schema.MaxSchemaBytes)
	}
	var s connectSchema
	if err := json.Unmarshal(text, &s); err != nil {
		return nil, errNotSchema
	}
	c, err := s.converter(r.key)
	if err != nil {
		return nil, err
	}
	r.cachedBytes += len(text)
	if r.cache == nil || r.cachedBytes > maxCachedBytes {
		r.cache, r.cachedBytes = map[string]*converter{}, len(text)
	}
	r.cache[string(text)] = c
	return c, nil
}

var errNotSchema = errors.New("it is not in the form that JsonConverter writes")

// connectSchema is a schema as JsonConverter writes it.
type connectSchema struct {
	Type       string                     `json:"type"`
	Name       string                     `json:"name"`
	Field      string                     `json:"field"`
	Parameters map[string]json.RawMessage `json:"parameters"`
	Fields     []*connectSchema           `json:"fields"`
	Items      *connectSchema             `json:"items"`
	Keys       *connectSchema             `json:"keys"`
	Values     *connectSchema             `json:"values"`
}

// converter returns the converter for the values of s, or nil if they need no conversion. key is
// true within the key of a record. There, zoned timestamps stay as written, and the numbers that
// stand for infinity stay ordinary times (finite). State is stored under the text of a key, so that
// text must never change.
func (s *connectSchema) converter(key bool) (*converter, error) {
	if s == nil || s.Type == "" {
		return nil, errNotSchema
	}
	kind, scale := logical.ConnectTime(s.Name)
	switch {
	case kind != schema.Any:
		return &converter{kind: convertTime, time: kind, scale: scale, finite: key}, nil
	case s.Name == logical.ZonedTimestamp && !key:
		return &converter{kind: convertZoned}, nil
	case s.Name == logical.ConnectDecimal:
		scale, err := strconv.Atoi(string(bytes.Trim(s.Parameters["scale"], `"`)))
		if err != nil {
			return nil, errors.New("a decimal needs a whole number as its parameter scale")
		}
		return &converter{kind: convertDecimal, scale: scale}, nil
	case s.Name == logical.VariableScaleDecimal:
		return &converter{kind: convertUnscaled}, nil
	case s.Type == "struct":
		return s.structConverter(key)
	case s.Type == "array":
		return containerOf(convertArray, s.Items, nil, key)
	case s.Type == "map":
		return containerOf(convertMap, s.Values, s.Keys, key)
	}
	return nil, nil
}

// structConverter returns a converter of the fields that need one, or nil if none does.
func (s *connectSchema) structConverter(key bool) (*converter, error) {
	fields := map[string]*converter{}
	for _, f := range s.Fields {
		c, err := f.converter(key)
		switch {
		case err != nil && f != nil:
			return nil, within(f.Field, err)
		case err != nil:
			return nil, err
		case c != nil:
			fields[f.Field] = c
		}
	}
	if len(fields) == 0 {
		return nil, nil
	}
	return &converter{kind: convertStruct, fields: fields}, nil
}

// containerOf returns the converter of an array or a map, or nil if its contents need none. keys is
// the schema of a map's keys, and nil for an array. key is true within the key of a record.
func containerOf(kind conversion, elements, keys *connectSchema, key bool) (_ *converter, err error) {
	c := &converter{kind: kind}
	c.element, err = elements.converter(key)
	if err == nil && keys != nil {
		c.key, err = keys.converter(key)
	}
	if err != nil || c.element == nil && c.key == nil {
		return nil, err
	}
	return c, nil
}
