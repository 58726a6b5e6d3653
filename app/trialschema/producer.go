package trialschema

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology"
)

// producer encodes the keys or the values of a source.
type producer struct {
	types     []*eventType
	typeField string
	// selected caches the event types that a type field has named, and that are not in types under
	// that name.
	selected map[string]*eventType
}

// eventType is a record or a message that a source expects.
type eventType struct {
	name    string
	writer  *serde.Writer
	encoder *serde.Encoder
}

func newEventType(name string, w *serde.Writer) (*eventType, error) {
	encoder, err := w.NewEncoder()
	return &eventType{name, w, encoder}, err
}

// key encodes the text of a key.
func (p *producer) key(text []byte) ([]byte, *eventType, error) {
	return firstFit(p.types, func(t *schema.Type) ([]byte, error) { return topology.KeyJSON(text, t) })
}

// value encodes a JSON value. The event type is nil for a tombstone.
func (p *producer) value(text []byte) (encoded []byte, t *eventType, err error) {
	value, err := p.json(text)
	if err != nil || string(value) == "null" {
		return nil, nil, err
	}
	types, value, err := p.choose(value)
	if err != nil {
		return nil, nil, err
	}
	if encoded, t, err = firstFit(types, func(*schema.Type) ([]byte, error) { return value, nil }); err != nil {
		return nil, nil, fmt.Errorf("the value does not fit the schema: %w", err)
	}
	return encoded, t, nil
}

// json checks the syntax of a value. If the schema is a string, its quotes are optional.
func (p *producer) json(text []byte) ([]byte, error) {
	value, err := lazyjson.Value(text)
	// A JSON value that starts with n is null, which stays a tombstone.
	quoted := len(value) > 0 && (value[0] == '"' || value[0] == 'n')
	if p.types[0].writer.Type().Kind == schema.String && !quoted {
		return lazyjson.AppendQuoted(nil, text), nil
	}
	if err != nil {
		return nil, fmt.Errorf("%w; a value is written as JSON, and value_base64 takes any bytes", err)
	}
	return value, nil
}

// choose returns the event types that a value may have, and the value without the type field.
func (p *producer) choose(value []byte) ([]*eventType, []byte, error) {
	if p.typeField == "" || value[0] != '{' {
		return p.types, value, nil
	}
	rest, member := without(value, p.typeField)
	if member == nil {
		return p.types, value, nil
	}
	var name string
	if json.Unmarshal(member, &name) != nil || name == "" {
		return nil, nil, fmt.Errorf("%s is %s, expected the name of a record", p.typeField, shown(member))
	}
	t, err := p.named(name)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", p.typeField, err)
	}
	return []*eventType{t}, rest, nil
}

// named returns the event type with a full or short name. It may be any record of the schemas, such
// as a branch of an Avro union.
func (p *producer) named(name string) (t *eventType, err error) {
	if i := slices.IndexFunc(p.types, func(t *eventType) bool { return t.name == name }); i >= 0 {
		return p.types[i], nil
	}
	if t = p.selected[name]; t != nil {
		return t, nil
	}
	var names []string
	for _, known := range p.types {
		var w *serde.Writer
		if w, err = known.writer.Named(name); err == nil {
			if t, err = newEventType(name, w); err == nil {
				p.selected[name] = t
			}
			return t, err
		}
		names = append(names, known.name)
	}
	// With a single event type, its own error is the most precise one.
	if len(names) == 1 {
		return nil, err
	}
	return nil, fmt.Errorf("%s is not an event type of the source%s", shown([]byte(name)), expected(names))
}

// without returns a valid JSON object without one member, and the value of that member or nil.
func without(object []byte, name string) (rest, member []byte) {
	rest = []byte{'{'}
	_ = lazyjson.Members(object, func(key, value []byte) error { // object is valid
		if string(key) == name {
			member = value
			return nil
		}
		if len(rest) > 1 {
			rest = append(rest, ',')
		}
		rest = append(append(lazyjson.AppendQuoted(rest, key), ':'), value...)
		return nil
	})
	return append(rest, '}'), member
}

// firstFit tries the event types in order, and returns the encoding by the first one that accepts
// the input. form(t) must return the input as JSON for the type t. If no type accepts it, the error
// has the reason of each.
func firstFit(types []*eventType, form func(*schema.Type) ([]byte, error)) ([]byte, *eventType, error) {
	var reasons []string
	for _, t := range types {
		value, err := form(t.writer.Type())
		if err == nil {
			value, err = t.encoder.Encode(nil, value)
		}
		switch {
		case err == nil:
			return value, t, nil
		case len(types) == 1:
			return nil, nil, err
		}
		reasons = append(reasons, fmt.Sprintf("as %s, %v", t.name, err))
	}
	return nil, nil, errors.New(strings.Join(reasons, "; "))
}
