package trialschema

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/clip"
	"github.com/weirstream/weir/internal/intkey"
	"github.com/weirstream/weir/internal/schema"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// jsonFormat is the only key format without schemas besides those of package intkey.
const jsonFormat = "json"

// maxShown is the number of bytes of an input that an error shows.
const maxShown = 64

// Encoder turns plain records into those of a source's topic.
type Encoder struct {
	keyFormat string
	// keys and values are nil for a format without schemas.
	keys, values *producer
}

// Raw marks the parts of a record that are bytes of the topic already.
type Raw struct{ Key, Value bool }

// Encoder returns the encoder of the source called name.
func (s *Schemas) Encoder(name string) *Encoder { return s.encoders[name] }

// TakesJSON reports whether the values have a schema, so that Encode expects JSON.
func (e *Encoder) TakesJSON() bool { return e.values != nil }

// Encode encodes the key and the value of r, and adds the headers with their schema IDs. The JSON
// value null becomes a tombstone.
func (e *Encoder) Encode(r *record.Record, raw Raw) error {
	if r.Key != nil && !raw.Key {
		if err := e.key(r); err != nil {
			return fmt.Errorf("the key does not fit key_format %s: %w", e.keyFormat, err)
		}
	}
	if r.Value == nil || raw.Value || e.values == nil {
		return nil
	}
	value, t, err := e.values.value(r.Value)
	if err != nil {
		return err
	}
	if r.Value = value; t != nil {
		addID(r, t)
	}
	return nil
}

func (e *Encoder) key(r *record.Record) (err error) {
	switch {
	case e.keyFormat == "":
	case !utf8.Valid(r.Key):
		err = errors.New("it is not UTF-8 text; key_base64 takes any bytes")
	case e.keyFormat == jsonFormat:
		r.Key, err = topology.KeyJSON(r.Key, &schema.Type{})
	case intkey.IsFormat(e.keyFormat):
		n, bad := strconv.ParseInt(string(r.Key), 10, 64)
		if bad != nil {
			return fmt.Errorf("%s is not a 64-bit integer", shown(r.Key))
		}
		r.Key, err = intkey.Append(nil, e.keyFormat, n)
	default:
		var t *eventType
		if r.Key, t, err = e.keys.key(r.Key); err == nil {
			addID(r, t)
		}
	}
	return err
}

func addID(r *record.Record, t *eventType) {
	if h, ok := t.encoder.Header(); ok {
		r.Headers = append(slices.Clip(r.Headers), h)
	}
}

func shown(text []byte) string { return strconv.Quote(clip.Middle(string(text), maxShown)) }
