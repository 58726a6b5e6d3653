package encode

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/userheader"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// The partitioners.
const (
	murmur2          = "murmur2"
	crc32Partitioner = "crc32"
	roundRobin       = "round_robin"
)

// KeepsKeysTogether reports whether all records of a key go to one partition.
func (s *Sink) KeepsKeysTogether() bool { return s.Partitioner != roundRobin }

// PartitionOf returns the partition of a key as it is written to the topic. known is false if those
// bytes do not decide it: for an empty key, with round_robin, and for a key with a schema, which is
// partitioned by its text before it is encoded.
func (s *Sink) PartitionOf(key []byte, partitions int) (partition int32, known bool) {
	switch keySchema, _ := s.Writers(); {
	case len(key) == 0 || keySchema != nil || !s.KeepsKeysTogether():
		return 0, false
	case s.Partitioner == crc32Partitioner:
		return int32(crc32.ChecksumIEEE(key) % uint32(partitions)), true //nolint:gosec // a partition count fits
	}
	return int32(record.GroupOf(key, partitions)), true
}

// Attributes describes the step that sets headers, timestamp and partition for one input of a sink.
// The step runs before the records move to the subtask that writes their partition.
type Attributes struct {
	// Scope is the scope of the expressions.
	Scope *expression.Scope

	sink *Sink
	// headers, timestamp and headersFrom are the compiled options of those names. Each is nil if
	// the sink lacks the option.
	headers                []header
	timestamp, headersFrom *expression.Program
}

type header struct {
	name  []byte
	value *expression.Program
}

// CompileAttributes compiles the sink's options headers, timestamp and headers_from for one input.
// It returns nil if the sink needs no such step. The callback compile reports an error and returns
// nil if an expression is wrong.
func (s *Sink) CompileAttributes(
	given verb.Arg, in format.Shape, compile func(verb.Arg, *expression.Scope) *expression.Program,
) *Attributes {
	a := &Attributes{Scope: expression.NewScope(in), sink: s}
	headers := schemas.Get(given, "headers")
	for _, h := range headers.Items {
		a.headers = append(a.headers, header{[]byte(h.Name), compile(schemas.Get(headers, h.Name), a.Scope)})
	}
	if t := schemas.Get(given, "timestamp"); t.Text != "" {
		a.timestamp = compile(t, a.Scope)
	}
	if from := schemas.Get(given, "headers_from"); from.Text != "" {
		a.headersFrom = compile(from, a.Scope)
	}
	if a.headers == nil && a.headersFrom == nil && a.timestamp == nil && !a.Repartitions() {
		return nil
	}
	return a
}

// Repartitions reports whether the step changes the key groups of records.
func (a *Attributes) Repartitions() bool { return a.sink.Partitioner != "" || a.sink.plainKey() }

// plainKey reports whether the sink has a key_format without schemas, such as json or int64. The
// written bytes of the key then decide the partition, as for every other producer. So the step
// Attributes encodes such a key, before the record moves.
func (s *Sink) plainKey() bool { return s.KeyFormat != "" && !schemas.IsFormat(s.KeyFormat) }

// TimestampType returns the type of the timestamp's expression, and row.Any without one.
func (a *Attributes) TimestampType() row.Type {
	if a == nil || a.timestamp == nil {
		return row.Any
	}
	return a.timestamp.Type()
}

// SetsHeaders reports whether the step computes headers. a may be nil.
func (a *Attributes) SetsHeaders() bool {
	return a != nil && (a.headers != nil || a.headersFrom != nil)
}

// HeaderPrograms returns the expressions that compute headers. a may be nil.
func (a *Attributes) HeaderPrograms() (programs []*expression.Program) {
	if a == nil {
		return nil
	}
	for _, h := range a.headers {
		programs = append(programs, h.value)
	}
	if a.headersFrom != nil {
		programs = append(programs, a.headersFrom)
	}
	return programs
}

// SetsTimestamp reports whether the step computes the timestamp. a may be nil.
func (a *Attributes) SetsTimestamp() bool { return a != nil && a.timestamp != nil }

// TimestampProgram returns the expression that computes the timestamp, or nil. a may be nil.
func (a *Attributes) TimestampProgram() *expression.Program {
	if a == nil {
		return nil
	}
	return a.timestamp
}

// Does describes the step. Instances compare the text.
func (a *Attributes) Does() string {
	var parts []string
	if a.headersFrom != nil {
		parts = append(parts, "headers from "+a.headersFrom.Source())
	}
	if a.sink.decodesHeaders {
		parts = append(parts, "decode them from base64")
	}
	for _, h := range a.headers {
		parts = append(parts, fmt.Sprintf("header %s: %s", h.name, h.value.Source()))
	}
	if a.timestamp != nil {
		parts = append(parts, "timestamp "+a.timestamp.Source())
	}
	if a.sink.plainKey() {
		parts = append(parts, "write key as "+a.sink.KeyFormat)
	}
	if a.sink.Partitioner != "" {
		parts = append(parts, "partition by "+a.sink.Partitioner)
	}
	return strings.Join(parts, "; ")
}

// Setter is the step.Func of Attributes in one subtask.
type Setter struct {
	*Attributes
	frame *expression.Frame
	// groups is the number of key groups, a multiple of the partition count. A record's partition is
	// its group modulo that count.
	groups uint32
	// next is the key group that round_robin gives the next record.
	next uint32
	buf  []byte
}

// New returns the function of one subtask. first is the group at which round_robin begins.
func (a *Attributes) New(frame *expression.Frame, groups int, first record.KeyGroup) *Setter {
	return &Setter{Attributes: a, frame: frame, groups: uint32(groups), next: uint32(first)}
}

// Apply implements step.Func. It sets the headers and the timestamp, encodes a key without a
// schema, and sets the key group that stands for the partition. After an error r is unchanged.
func (s *Setter) Apply(b *record.Batch, r *record.Record) (keep bool, err error) {
	s.frame.Load(r)
	out := *r
	if out.Headers, err = s.setHeaders(b, r); err != nil {
		return false, err
	}
	timestamp, err := s.time(r)
	if err != nil {
		return false, err
	}
	out.SetTimestamp(timestamp)
	if s.sink.plainKey() && r.Key != nil {
		if s.buf, err = s.sink.appendPlainKey(s.buf[:0], r.Key); err != nil {
			return false, fmt.Errorf("key: %w", err)
		}
		out.Key, out.Group = format.Copy(b, s.buf), record.NoGroup
	}
	switch {
	case s.sink.Partitioner == roundRobin:
		out.Group, s.next = record.KeyGroup(s.next), (s.next+1)%s.groups
	case s.sink.Partitioner == crc32Partitioner && len(out.Key) > 0:
		out.Group = record.KeyGroup(crc32.ChecksumIEEE(out.Key) % s.groups)
	}
	*r = out
	return true, nil
}

// setHeaders returns the new headers of r. headers_from applies first, and then each expression of
// the option headers replaces the headers of its name, or removes them if it is null. A tombstone
// has no fields to read. So it skips headers_from, and keeps its own header if an expression fails.
func (s *Setter) setHeaders(b *record.Batch, r *record.Record) ([]record.Header, error) {
	if len(s.headers) == 0 && s.headersFrom == nil {
		return r.Headers, nil
	}
	headers := append(make([]record.Header, 0, len(r.Headers)+len(s.headers)), r.Headers...)
	if s.headersFrom != nil && r.Value != nil {
		var err error
		if headers, err = s.spreadHeaders(b, headers); err != nil {
			return nil, fmt.Errorf("headers_from: %w", err)
		}
	}
	for _, h := range s.headers {
		v, err := h.value.Eval(s.frame)
		if err != nil && r.Value == nil {
			continue
		}
		if err == nil {
			s.buf, err = v.AppendText(s.buf[:0])
		}
		if err == nil {
			err = userheader.CheckValue(s.buf)
		}
		if err != nil {
			return nil, fmt.Errorf("header %s: %w", h.name, err)
		}
		headers = slices.DeleteFunc(headers, func(old record.Header) bool { return string(old.Key) == string(h.name) })
		if !v.IsNull() {
			headers = append(headers, record.Header{Key: h.name, Value: format.Copy(b, s.buf)})
		}
	}
	return headers, nil
}

// time returns the new timestamp of r. Without the option timestamp, that is the one that sinks see
// by default (r.Visible), which need not be the event time. A tombstone keeps that one too if the
// expression yields none.
func (s *Setter) time(r *record.Record) (int64, error) {
	if s.timestamp == nil {
		return r.Visible(), nil
	}
	v, err := s.timestamp.Eval(s.frame)
	if r.Value == nil && (err != nil || v.IsNull()) {
		return r.Visible(), nil //nolint:nilerr // a tombstone has no fields
	}
	if err != nil {
		return 0, fmt.Errorf("timestamp: %w", err)
	}
	t, err := eventtime.Parse(v, "ms")
	if err != nil || t < 0 {
		text, _ := v.AppendJSON(nil) // a value without JSON shows as nothing
		return 0, fmt.Errorf("timestamp: %.64s is not a time from 1970 to 9999, "+
			"expected milliseconds or an RFC 3339 string", text)
	}
	return t, nil
}

// PartitionHash returns the number that, modulo the partition count, is the partition of r. r must
// have passed the step Attributes, and no schema may have encoded its key yet.
func (s *Sink) PartitionHash(r *record.Record) uint32 {
	switch {
	case s.Partitioner == roundRobin:
		return uint32(r.Group)
	case s.Partitioner == crc32Partitioner && len(r.Key) > 0:
		return crc32.ChecksumIEEE(r.Key)
	// A record without a key is placed by the partition that it was read from.
	case r.Key == nil:
		return uint32(r.Partition)
	}
	return record.Hash(r.Key)
}
