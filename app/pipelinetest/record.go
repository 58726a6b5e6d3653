package pipelinetest

import (
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/app/trialschema"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/format"
)

// input is a record to send.
type input struct {
	line   int
	source *topology.SourceNode
	record record.Record
	// timestamp is nil unless the file sets it.
	timestamp *instant
}

// expected is a record that a topic must receive.
type expected struct {
	node *yaml.Node
	key  []byte
	// A topic can get values in several formats, from several sinks or inputs. values has the
	// expected value in each of those formats that can hold it.
	values    []value
	timestamp *instant
	partition *int32
	headers   []record.Header
}

// value is an encoded value. bytes is nil for a tombstone.
type value struct {
	bytes []byte
	// canonical is the result of canonicalJSON if the value is JSON, which is compared by value and
	// not by its bytes.
	canonical string
}

// instant is a time in milliseconds since the epoch, or since the start of the test.
type instant struct {
	ms       int64
	relative bool
}

func (i *instant) at(start int64) int64 {
	if i.relative {
		return start + i.ms
	}
	return i.ms
}

var recordKeys = []string{
	"key", "value", "timestamp", "headers", "partition", "key_base64", "value_text", "value_base64", "headers_base64",
}

// parseInput reads a record for a source, and encodes it as a producer of the topic would. Without
// a partition, the key chooses one. The forms such as key_base64 and value_text bypass the encoder.
func (p *parser) parseInput(n *yaml.Node, source *topology.SourceNode) input {
	fields := p.fields(n, "a record", recordKeys...)
	in := input{line: n.Line, source: source, timestamp: p.parseTime(fields["timestamp"])}
	in.record.Key, in.record.Headers = p.parseKey(fields), p.parseHeaders(fields)
	in.record.Partition = p.parsePartition(fields["partition"], source.Name, source.Topic)
	if !fields["partition"].given() && in.record.Key != nil {
		in.record.Partition = int32(record.GroupOf(in.record.Key, max(p.test.partitions[source.Topic], 1)))
	}
	f := source.Shape.Format
	isCSV := func(s topology.SourceSpec) bool { return s.Name == source.Name && s.Format == "csv" }
	if slices.ContainsFunc(p.pipeline.spec.Sources, isCSV) {
		f = format.String
		if e := fields["value"]; e.given() && resolve(e.value).Kind != yaml.ScalarNode {
			p.fault(e.key.Line, "%s has format: csv, expected a row as the value, such as '1,tea'", source.Name)
		}
	}
	if values := p.parseValue(n, fields, []format.Format{f}); len(values) > 0 {
		in.record.Value = values[0].bytes
	}
	// A key or a value that is not given in its plain form is already the bytes for the topic.
	raw := trialschema.Raw{Key: !fields["key"].given(), Value: !fields["value"].given()}
	if err := p.pipeline.schemas.Encoder(source.Name).Encode(&in.record, raw); err != nil {
		p.fault(n.Line, "%s: %v", source.Name, err)
	}
	return in
}

func (p *parser) parseExpected(n *yaml.Node, o *output) expected {
	fields := p.fields(n, "an expected record", recordKeys...)
	x := expected{
		node: n, key: p.parseKey(fields), values: p.parseValue(n, fields, o.formats),
		timestamp: p.parseTime(fields["timestamp"]), headers: p.parseHeaders(fields),
	}
	if e := fields["partition"]; e.given() {
		x.partition = new(p.parsePartition(e, o.name, o.topic))
	}
	return x
}

// parsePartition reads a partition of the topic of the source or output called name.
func (p *parser) parsePartition(e entry, name, topic string) int32 {
	count := int32(max(p.test.partitions[topic], 1)) //nolint:gosec // at most maxPartitions
	return p.integer(e, 0, count-1, "; the test's key partitions sets the count of "+name)
}

// oneOf returns the entry that is given among several forms of the same thing.
func (p *parser) oneOf(fields map[string]entry, names ...string) (found entry) {
	for _, name := range names {
		if e := fields[name]; e.given() && found.given() {
			p.fault(e.key.Line, "the record has both %s and %s, expected one", found.name, name)
		} else if e.given() {
			found = e
		}
	}
	return found
}

func (p *parser) parseKey(fields map[string]entry) []byte {
	switch e := p.oneOf(fields, "key", "key_base64"); e.name {
	case "key":
		return p.bytes(e.value)
	case "key_base64":
		return p.base64(e)
	}
	return nil
}

// bytes returns the text of a scalar, the JSON of a list or mapping, and nil for null.
func (p *parser) bytes(n *yaml.Node) []byte {
	n = resolve(n)
	switch {
	case isNull(n):
		return nil
	case n.Kind == yaml.ScalarNode:
		return append([]byte{}, n.Value...)
	}
	return p.appendJSON(nil, n)
}

func (p *parser) base64(e entry) []byte {
	text, _ := p.scalar(e)
	decoded, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(text), ""))
	if err != nil {
		p.fault(e.key.Line, "%s is not standard base64 with padding: %v", e.name, err)
	}
	return decoded
}

// parseValue returns the value of a record in each of the formats that can hold it. A tombstone,
// value_text and value_base64 have only one encoding.
func (p *parser) parseValue(n *yaml.Node, fields map[string]entry, formats []format.Format) (values []value) {
	e := p.oneOf(fields, "value", "value_text", "value_base64")
	switch {
	case !e.given():
		p.fault(n.Line, "the record has no value; write {value: ...}, with null for a tombstone")
		return nil
	case e.name == "value_base64":
		return []value{{bytes: p.base64(e)}}
	case e.name == "value_text":
		text, _ := p.scalar(e)
		return []value{{bytes: append([]byte{}, text...)}}
	case isNull(e.value):
		return []value{{}}
	}
	for _, f := range formats {
		switch v := resolve(e.value); {
		case f == format.Int64:
			if number, err := strconv.ParseInt(v.Value, 10, 64); err == nil {
				//nolint:gosec // two's complement
				values = append(values, value{bytes: binary.BigEndian.AppendUint64(nil, uint64(number))})
			}
		case f == format.JSON || v.Kind != yaml.ScalarNode:
			text := p.appendJSON(nil, v)
			values = append(values, value{bytes: text, canonical: canonicalJSON(text)})
		default:
			values = append(values, value{bytes: p.bytes(v)})
		}
	}
	if len(values) == 0 {
		p.fault(e.key.Line,
			"the value is not a 64-bit integer, which the format int64 requires; value_base64 takes any bytes")
	}
	return values
}

// parseHeaders reads the keys headers and headers_base64. Each is a mapping, or a list of mappings,
// so that a name can repeat.
func (p *parser) parseHeaders(fields map[string]entry) (headers []record.Header) {
	if e := fields["headers"]; e.given() {
		for _, h := range p.mergedEntries(e.value, e.name) {
			headers = append(headers, record.Header{Key: []byte(h.name), Value: p.bytes(h.value)})
		}
	}
	if e := fields["headers_base64"]; e.given() {
		for _, h := range p.mergedEntries(e.value, e.name) {
			headers = append(headers, record.Header{Key: []byte(h.name), Value: p.base64(h)})
		}
	}
	return headers
}

// parseTime reads milliseconds since the epoch, a date and time, or an offset from the start of the
// test such as +5s. A plus sign always begins an offset, so +5 is not read as milliseconds.
// parseTime returns nil for an absent key and after a fault.
func (p *parser) parseTime(e entry) *instant {
	text, ok := p.scalar(e)
	if !ok {
		return nil
	}
	if ms, err := strconv.ParseInt(text, 10, 64); err == nil && text[0] != '+' && ms >= record.MinTime &&
		ms <= record.MaxTime {
		return &instant{ms: ms}
	}
	if at, _, ok := timetext.Parse(text); ok {
		return &instant{ms: at.UnixMilli()}
	}
	for sign, factor := range map[string]int64{"+": 1, "-": -1} {
		if rest, found := strings.CutPrefix(text, sign); found {
			if d, err := duration.Parse(rest); err == nil && d >= 0 && d%time.Millisecond == 0 {
				return &instant{ms: factor * d.Milliseconds(), relative: true}
			}
		}
	}
	p.fault(e.key.Line, "%s: %s is not a time, expected one such as 2026-01-31T08:00:00Z, "+
		"milliseconds since the epoch, or an offset from the test's start such as +5s", e.name, quote(text))
	return nil
}
