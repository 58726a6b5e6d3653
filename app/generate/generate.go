// Package generate makes up records for the sources of a pipeline, for weir playground.
//
// Values follow the declared fields, the SQL columns or the schema of a source. Keys and strings come
// from one small set of words, so that keys repeat and joins match.
package generate

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/app/dev"
	"github.com/weirstream/weir/app/trialschema"
	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/sql/tabledef"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// Source makes the records of one source. One goroutine uses it.
type Source struct {
	format string
	// typ is the type of the values. It is nil if they have no structure, as with plain text.
	typ     *schema.Type
	encoder *trialschema.Encoder
	values  values
	columns columns
	// options has the keys of the source that tell how it is decoded.
	options verb.Arg
}

// New returns the generator of spec.Sources[index]. Its error tells why the source cannot have one.
// table is nil unless the source comes from a script.
func New(spec *topology.Spec, index int, table *tabledef.Table, encoder *trialschema.Encoder) (*Source, error) {
	source := &spec.Sources[index]
	options := verb.Arg{Items: source.Decoding}
	if envelope := options.Get("envelope").Text; envelope != "" && source.Format != "json" {
		return nil, fmt.Errorf("it has envelope: %s and format: %s", envelope, source.Format)
	}

	s := &Source{format: source.Format, typ: encoder.ValueType(), encoder: encoder, values: values{
		random: rand.New(rand.NewPCG(1, uint64(index))), constants: constantsOf(spec),
		timeFields: identifier.FindAllString(source.Time.Get("from").Text, -1), timeUnit: source.Time.Get("unit").Text,
	}}
	s.options = options
	s.columns = columnsOf(spec, source, table)

	if source.Format == "json" || source.Format == "csv" {
		if len(source.Fields) == 0 {
			return nil, errors.New("it declares no fields")
		}
		s.typ = declaredType(source.Fields)
		s.columns.refine(s.typ)
	}
	return s, nil
}

// declaredType returns the record type for the fields that a source declares, with types such as
// int or decimal(10,2). A field of another type gets the kind schema.Any; see columns.refine.
func declaredType(fields []topology.NamedText) *schema.Type {
	kinds := map[string]schema.Kind{
		"bool": schema.Bool, "int": schema.Int, "float": schema.Float, "decimal": schema.Decimal, "string": schema.String,
		"date": schema.Date, "timestamp": schema.Timestamp,
	}
	t := &schema.Type{Kind: schema.Record}
	for _, f := range fields {
		name, parameters, _ := strings.Cut(f.Text, "(")
		field := &schema.Type{Kind: kinds[name], Scale: 2}
		if field.Kind == schema.Decimal {
			_, _ = fmt.Sscanf(parameters, "%d,%d", &field.Precision, &field.Scale) // a plain decimal has neither
		}
		t.Fields = append(t.Fields, schema.Field{Name: f.Name, Type: field})
	}
	return t
}

// Next returns n encoded records for a topic with the given number of partitions. All have the
// given time as their event time and their Kafka timestamp.
func (s *Source) Next(n int, now time.Time, partitions int32) ([]embedded.Record, error) {
	records := make([]embedded.Record, n)
	s.values.now = now.UTC()
	for i := range records {
		r := &records[i]
		if err := s.fill(r); err != nil {
			return nil, err
		}
		r.Partition, r.Timestamp = embedded.PartitionOf(r.Key, partitions), now
	}
	return records, nil
}

// fill sets the encoded key and value of the next record. The value of a source without a type is a
// random number or word in the format of the source.
func (s *Source) fill(r *embedded.Record) (err error) {
	s.values.serial++
	var value any
	if s.typ != nil {
		value = s.values.of("value", s.typ, 0)
	}
	if err := s.fillKey(r, value); err != nil {
		return err
	}

	switch {
	case s.typ != nil:
		if r.Value, err = s.marshal(value); err != nil {
			return err
		}
	case s.columns.rawValue == fixedwidth.Bool:
		r.Value = []byte{byte(s.values.random.IntN(2))}
	case s.columns.rawValue != "":
		number := strconv.Itoa(s.values.random.IntN(100))
		if r.Value, err = fixedwidth.Encode(nil, s.columns.rawValue, []byte(number)); err != nil {
			return err
		}
	case s.format == "int64":
		r.Value = binary.BigEndian.AppendUint64(nil, uint64(s.values.small()))
	default:
		r.Value = []byte(s.values.text("value"))
	}
	// fillKey has encoded the key already, so only the value is left.
	return dev.Encode(s.encoder, r, trialschema.Raw{Key: true})
}

// fillKey sets the encoded key. Successive records cycle through the words of values.go as their
// keys, so that a table soon has a row for each word. If the source has key columns, the key is
// built from them instead.
func (s *Source) fillKey(r *embedded.Record, value any) (err error) {
	if len(s.columns.key) > 0 {
		row, _ := value.(map[string]any)
		r.Key, err = s.columns.keyOf(row, &s.values)
		// A source with an envelope has the format json (see New), and gets the key as keyOf has
		// built it.
		if err != nil || s.options.Get("envelope").Given() {
			return err
		}
		return dev.Encode(s.encoder, r, trialschema.Raw{})
	}

	turn := s.values.turn(0)
	r.Key = []byte(words[turn])
	if dev.Encode(s.encoder, r, trialschema.Raw{}) == nil {
		return nil
	}
	r.Key = []byte(strconv.Itoa(turn + 1)) // the key format may take numbers only
	return dev.Encode(s.encoder, r, trialschema.Raw{})
}
