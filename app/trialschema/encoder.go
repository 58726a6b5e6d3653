package trialschema

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// jsonFormat is the only key format without schemas besides those of package fixedwidth.
const jsonFormat = "json"

// maxShown is the number of bytes of an input that an error shows.
const maxShown = 64

// Encoder turns plain records into those of a source's topic.
type Encoder struct {
	keyFormat string
	// valueFormat is set by NewEncoder only. A trial passes values without a schema on unchecked.
	valueFormat string
	// keys and values are nil for a format without schemas.
	keys, values *producer
}

// Raw tells whether the key and the value of a record are encoded already. Encode leaves those
// unchanged.
type Raw struct{ Key, Value bool }

// Encoder returns the encoder of the source called name.
func (s *Schemas) Encoder(name string) *Encoder { return s.encoders[name] }

// TakesJSON reports whether Encode expects the values as JSON.
func (e *Encoder) TakesJSON() bool { return e.values != nil || e.valueFormat == jsonFormat }

// ValueType returns the fields and their types of the source's first event type, or nil if the
// values have no schema.
func (e *Encoder) ValueType() *schema.Type {
	if e.values == nil {
		return nil
	}
	return e.values.types[0].writer.Type()
}

// Encode encodes the key and the value of r, and adds the headers with their schema IDs. The JSON
// value null becomes a tombstone.
func (e *Encoder) Encode(r *record.Record, raw Raw) error {
	if r.Key != nil && !raw.Key {
		if err := e.key(r); err != nil {
			return fmt.Errorf("the key does not fit key_format %s: %w", e.keyFormat, err)
		}
	}
	if r.Value == nil || raw.Value {
		return nil
	}
	if e.values == nil {
		return e.plainValue(r)
	}
	value, t, err := e.values.value(r.Value)
	if err != nil {
		return err
	}
	r.Value = value
	if t != nil {
		addID(r, t)
	}
	return nil
}

// key replaces the text in r.Key with its encoding in the key format. Without a format, the key
// stays as it is.
func (e *Encoder) key(r *record.Record) (err error) {
	switch {
	case e.keyFormat == "":
	case !utf8.Valid(r.Key):
		err = errors.New("it is not UTF-8 text; key_base64 takes any bytes")
	case e.keyFormat == jsonFormat:
		r.Key, err = topology.KeyJSON(r.Key, &schema.Type{})
	case fixedwidth.IsFormat(e.keyFormat):
		r.Key, err = encodeFixed(e.keyFormat, r.Key)
	default:
		var t *eventType
		if r.Key, t, err = e.keys.key(r.Key); err == nil {
			addID(r, t)
		}
	}
	return err
}

// plainValue checks or encodes a value in a format without schemas.
func (e *Encoder) plainValue(r *record.Record) (err error) {
	switch {
	case e.valueFormat == jsonFormat:
		_, err = lazyjson.Value(r.Value)
	case fixedwidth.IsFormat(e.valueFormat):
		r.Value, err = encodeFixed(e.valueFormat, r.Value)
	}
	if err != nil {
		return fmt.Errorf("the value does not fit format %s: %w; --format raw writes it unchanged", e.valueFormat, err)
	}
	return nil
}

// encodeFixed encodes the text of a number or another value in a format of package fixedwidth.
func encodeFixed(format string, text []byte) ([]byte, error) {
	if !fixedwidth.IsInteger(format) {
		return fixedwidth.Encode(nil, format, text)
	}

	n, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("%s is not a 64-bit integer", shown(text))
	}
	return fixedwidth.EncodeInt(nil, format, n)
}

// addID adds the header with the schema ID of t, if its framing puts the ID into a header.
func addID(r *record.Record, t *eventType) {
	if h, ok := t.encoder.Header(); ok {
		r.Headers = append(slices.Clip(r.Headers), h)
	}
}

func shown(text []byte) string { return strconv.Quote(clip.Middle(string(text), maxShown)) }
