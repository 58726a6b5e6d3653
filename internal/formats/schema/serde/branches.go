package serde

// A sink must write an Avro union with the branch that the value had in its source. The original
// payload (original.go) has it, but serves only a sink that gets the source's own values and has the
// record's own schema. For other sinks, such as those of SQL, the record's avro.Trace travels in an
// internal header. Its value is record.InternalPrefix, the name of the source with its length in
// front, and the trace.

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/contracts/traced"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/avro"
	"github.com/weirstream/weir/record"
)

var traceHeader = []byte(traced.HeaderKey)

// Inputs tells where the keys or the values of a sink come from.
type Inputs struct {
	// Type may be nil.
	Type *schema.Type
	// Sources has the readers of the sources upstream, by name.
	Sources map[string]*Reader
	// Origins takes a path into a value. It returns, for each of Sources in whose records that part is
	// a copy, the path of the original. It may be nil.
	Origins func(path []string) map[string][]string
	// IsPadded is avro.Guide.IsPadded.
	IsPadded bool
	// IsEdited is true if an operator has changed the values, and IsComputed if one has replaced them.
	IsEdited, IsComputed bool
	// IsTable is true for the rows of a table. Each change needs a trace then; see package traced.
	IsTable bool
}

// branchPlan tells how a Writer gets the branches of its unions.
type branchPlan struct {
	guide avro.Guide
	// copies has the copied parts with unions, and fields has the top-level fields that they come from,
	// or nil for all. Both are by source.
	copies map[string]*avro.Copy
	fields map[string][]string
	// replaces is true if the job may put another value into a union of a source's record, so that the
	// original payload may have the wrong branch.
	replaces bool
	isTable  bool
}

// KeepBranches prepares w to write the branches that its sources have read. It must be called before
// NewEncoder and TraceFor. It returns an [*OptionError] if a branch is lost for sure.
func (w *Writer) KeepBranches(in Inputs) error {
	p := &w.branches
	*p = branchPlan{
		guide:  avro.Guide{IsPadded: in.IsPadded, Sourced: map[string]bool{}},
		copies: map[string]*avro.Copy{}, fields: map[string][]string{}, replaces: in.IsComputed, isTable: in.IsTable,
	}
	for _, r := range in.Sources {
		for _, m := range r.messages {
			avro.TypeNames(p.guide.Sourced, m)
		}
	}

	isCopy := func(path []string, isUnion bool) bool {
		origins := in.originsOf(path, isUnion)
		for source, from := range origins {
			p.add(source, path, from)
		}
		return len(origins) > 0
	}
	reasons, computes := avro.CheckChoices(w.message, avro.Stream{Type: in.Type, IsCopy: isCopy, Guide: p.guide})
	p.replaces = p.replaces || computes && in.IsEdited
	if len(reasons) > 0 {
		return optionErrorf("", "the branch of a union is unknown: %s", listReasons(reasons))
	}
	return nil
}

// originsOf returns the result of Origins. A new value for a top-level union also counts as a copy if
// each of its fields is the source's field of that name.
func (in Inputs) originsOf(path []string, isUnion bool) map[string][]string {
	if in.Origins == nil {
		return nil
	}
	origins := in.Origins(path)
	if len(origins) > 0 || len(path) > 0 || !isUnion || in.Type == nil || len(in.Type.Fields) == 0 {
		return origins
	}

	origins = map[string][]string{}
	for source := range in.Sources {
		origins[source] = nil
	}
	for _, f := range in.Type.Fields {
		own := []string{f.Name}
		from := in.Origins(own)
		maps.DeleteFunc(origins, func(source string, _ []string) bool { return !slices.Equal(from[source], own) })
	}
	return origins
}

func (p *branchPlan) add(source string, to, from []string) {
	fields, isKnown := p.fields[source]
	if !isKnown {
		p.copies[source], fields = new(avro.Copy), []string{}
	}
	p.copies[source].Add(to, from)
	p.fields[source] = unite(fields, from[:min(len(from), 1)], len(from) == 0)
	p.replaces = p.replaces || !slices.Equal(to, from)
}

// unite returns fields with more, or nil if fields is nil or all is true. nil stands for all fields.
func unite(fields, more []string, all bool) []string {
	if fields == nil || all {
		return nil
	}
	return append(slices.Clip(fields), more...)
}

// CopiesUnionsOf reports whether w writes a union that is a copy from the named source.
func (w *Writer) CopiesUnionsOf(source string) bool { return w.branches.copies[source] != nil }

// TraceFor makes Trace return the headers that the writers need from the named source. It must be
// called before the first record is decoded.
func (d *Decoder) TraceFor(source string, writers []*Writer) {
	d.source, d.tracedFor = source, writers
}

// newTracer returns the tracer for payloads of writer, or nil if no sink needs their traces.
func (d *Decoder) newTracer(writer schema.Message) *avro.Tracer {
	fields, isNeeded := []string{}, false
	for _, w := range d.tracedFor {
		wanted, copies := w.branches.fields[d.source]
		hasOriginal := !w.branches.replaces && originalPrefix(w.message) == originalPrefix(writer)
		if copies && (!hasOriginal || w.branches.isTable) {
			fields, isNeeded = unite(fields, wanted, wanted == nil), true
		}
	}
	if !isNeeded {
		return nil
	}
	return avro.NewTracer(writer, schema.DecodeOptions{Reader: d.reader.messageFor(writer), Fields: fields})
}

// Trace returns the internal header with the trace of r, which Decode has accepted, if a sink needs
// it. The header's value is in the memory of b.
func (d *Decoder) Trace(b *record.Batch, r *record.Record) (h record.Header, needed bool) {
	if d.tracedFor == nil {
		return h, false
	}
	m, payload, err := d.open(r)
	if err != nil || m.tracer == nil {
		return h, false
	}
	d.trace = sized.Append(append(d.trace[:0], record.InternalPrefix...), []byte(d.source))
	d.trace = m.tracer.Append(d.trace, payload)
	return record.Header{Key: traceHeader, Value: append(b.Alloc(len(d.trace))[:0], d.trace...)}, true
}

// traceIn returns the trace for the value of a record with the given headers, or nil. It is valid
// until the next call.
func (e *Encoder) traceIn(headers []record.Header) avro.Trace {
	if len(e.branches.copies) == 0 {
		return nil
	}
	for _, h := range slices.Backward(headers) {
		if !traced.Is(h) {
			continue
		}
		source, trace, _ := sized.Cut(h.Value[len(record.InternalPrefix):])
		if c := e.branches.copies[string(source)]; c != nil {
			e.trace = c.AppendTrace(e.trace[:0], trace)
			return e.trace
		}
	}
	return nil
}

// appendPayload encodes a value that has the given trace.
func (e *Encoder) appendPayload(dst, value []byte, trace avro.Trace) ([]byte, error) {
	if e.guided == nil {
		return e.payload.Encode(dst, value)
	}
	return e.guided.EncodeGuided(dst, value, e.guideWith(trace))
}

// guideWith returns the guide for a value that has the given trace.
func (e *Encoder) guideWith(trace avro.Trace) avro.Guide {
	guide := e.branches.guide
	guide.Trace = trace
	return guide
}
