package expression

import (
	"fmt"
	"slices"

	"github.com/expr-lang/expr/vm"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// evaluator computes one value from the record of a frame.
type evaluator func(*Frame) (row.Value, error)

// Frame runs programs of one scope over records, one at a time. It belongs to one goroutine.
//
// The members of a scope are the top-level JSON fields that its programs read. A frame finds them
// all in one pass over a record, which the programs then share.
type Frame struct {
	scope  *Scope
	topic  func(source int32) string
	record *record.Record
	// spans locates the scope's members in document, the record's value; both are set on first use.
	spans    []lazyjson.Span
	document []byte
	// further are the members that AlsoFind has added to those of the scope.
	further []string
	// found has the text of the members of the loaded record, with nil for an absent one.
	found [][]byte
	// finder fills spans, and decoded caches the last result of decode.
	finder  *lazyjson.Finder
	decoded decodedMember
	// scanned is true once the loaded record has been scanned, and fault is the error of that scan.
	scanned bool
	fault   error
	// reuse is true from a call of Scan until the next Load. If that Load is for the same record, it
	// keeps the result of the scan, so that the record is not parsed twice.
	reuse bool
	// A field that no record has is probably misspelled. unseen are the fields that this frame has
	// yet to find, and observed counts the records that were searched for them.
	unseen   []*watchedField
	observed int64
	// unseenPaths and searched are the same as unseen and observed, for nested fields.
	unseenPaths []*watchedPath
	searched    int64
	// nestedValues counts the objects and arrays that SQL has read. A valueWatch searches a sample of
	// them for members that no record has.
	nestedValues int64
	// machine is expr's machine, and env has the values of the names that its current program reads.
	machine vm.VM
	env     map[string]any
	// general caches the evaluator of each simple expression that has taken the general path.
	general map[*typed.Code]*typed.General
	fast    fastPath
	// sides are the frames of the two records of a join.
	sides []*Frame
	// sql is the memory of the form sql("...").
	sql sqleval.Frame
}

// Frame returns a frame for the programs compiled so far. topic names the topic of a source.
func (s *Scope) Frame(topic func(source int32) string) *Frame {
	f := &Frame{
		scope: s, topic: topic, spans: make([]lazyjson.Span, len(s.members)), finder: lazyjson.NewFinder(s.members),
		env: map[string]any{}, general: map[*typed.Code]*typed.General{},
		unseen: slices.Clone(s.watched.fields), unseenPaths: slices.Clone(s.watched.paths),
	}
	f.fast.frame = f
	for _, side := range s.sides {
		f.sides = append(f.sides, side.Frame(topic))
	}
	return f
}

// Load makes r the record that programs see, until the next Load.
func (f *Frame) Load(r *record.Record) {
	f.record, f.scanned, f.reuse = r, f.reuse && f.record == r, false
}

// Scan loads r and validates its value as JSON, in the pass that finds the scope's members. If the
// next call is Load of the same record, programs use the results of this pass.
func (f *Frame) Scan(r *record.Record) error {
	f.record, f.scanned, f.reuse = r, false, true
	return f.scan()
}

// Eval runs p. The on_error policy applies to its errors. Text in the result is either a view into
// the record or a separate allocation.
func (p *Program) Eval(f *Frame) (row.Value, error) {
	if p.number > 0 && !f.fast.off { // only a program with a fast path has a number
		if v, ok := f.fast.eval(p); ok {
			return v, nil
		}
	}
	return p.general(f)
}

// EvalAny runs p for a result that is only stored in a column of type Any. If p does nothing but
// copy one JSON member (p.member), and parsing that member and writing it again would give the same
// text, EvalAny skips the parsing and returns the text.
func (p *Program) EvalAny(f *Frame) (row.Value, error) {
	if p.member >= 0 && f.scan() == nil {
		if v, ok := row.Verbatim(f.member(p.member)); ok {
			return v, nil
		}
	}
	return p.Eval(f)
}

// run evaluates p in expr's VM.
func (p *Program) run(f *Frame) (row.Value, error) {
	clear(f.env) // drops the values of other programs and records
	for _, b := range p.names {
		x, err := b.load(f)
		if err != nil {
			return row.Value{}, err
		}
		f.env[b.name] = x
	}
	// The slower program is needed only for numbers that expr cannot calculate with, such as decimals.
	program := p.machine
	if slices.ContainsFunc(p.names, func(b binding) bool { return contains(f.env[b.name], isExact) }) {
		program = p.careful
	}
	x, err := f.machine.Run(program, f.env)
	if err != nil {
		return row.Value{}, fmt.Errorf("%s: %w", p.source, p.explain(f, err))
	}
	return row.FromGo(x)
}

// scan validates the value and finds the scope's members, once for each record.
func (f *Frame) scan() error {
	if f.scanned {
		return f.fault
	}
	return f.scanRecord()
}

// scanRecord does the work of scan. A tombstone has no members. If another step has scanned the
// record and shares the result, that is used instead of a new pass.
func (f *Frame) scanRecord() error {
	f.scanned, f.fault, f.decoded.member = true, nil, -1
	if f.document = f.record.Value; f.document == nil {
		clear(f.spans)
		return nil
	}
	if shared := f.fast.reader; shared == nil || !shared.Locate(f.record, f.spans) {
		f.fault = f.finder.Locate(f.document, f.spans)
	}
	if f.fault == nil && len(f.unseen) > 0 {
		f.observe()
	}
	return f.fault
}

// member returns the text of the scope's member i in a scanned record, or nil.
func (f *Frame) member(i int) []byte { return f.spans[i].In(f.document) }

// decodedMember is a cached result of decode: the value of a member, converted to the type in as.
type decodedMember struct {
	// member is an index of Frame.spans, or -1.
	member int
	as     row.Type
	value  row.Value
}

// decode returns the scope's member i of a scanned record. It remembers the last result, because
// several expressions often read the same string with escape sequences.
func (f *Frame) decode(i int, want row.Type) (row.Value, error) {
	if f.decoded.member == i && f.decoded.as == want {
		return f.decoded.value, nil
	}
	v, err := row.FromJSON(f.member(i))
	if err == nil && want != row.Any {
		v, err = v.As(want)
	}
	if err != nil {
		return row.Value{}, columnerror.WrapRead(f.scope.members[i], err)
	}
	f.decoded = decodedMember{i, want, v}
	return v, nil
}

// binding is one name that expr's virtual machine needs.
type binding struct {
	// name is what the expression says, and reads is the field of the record that it needs. They
	// differ for a member of an object: order.total reads the column order.
	name, reads string
	load        func(*Frame) (any, error)
}

// bindings returns a binding for each name that p reads from a record. With JSON values, that
// includes names that the scope does not declare, because a record may have any member.
func (s *Scope) bindings(p *Program) []binding {
	var list []binding
	env := s.environment()
	for _, name := range s.identifiers(p.Scalar().Columns()) {
		if _, known := env[name]; known || s.shape.Format == format.JSON {
			list = append(list, binding{name, s.recordName(name), s.loader(name, goValue(p.isLegacy))})
		}
	}
	return list
}

// loader returns the function that reads a name from the record as a Go value for the machine. box
// converts a row.Value; see goValue. The headers and the whole value of a row become maps.
func (s *Scope) loader(name string, box func(row.Value) (any, error)) func(*Frame) (any, error) {
	switch {
	case name == "headers":
		return func(f *Frame) (any, error) { return headers(f.record), nil }
	case name == "value" && s.shape.Format == format.Row:
		return func(f *Frame) (any, error) { return f.columns(box) }
	}
	e := s.name(name)
	return func(f *Frame) (any, error) {
		v, err := e(f)
		if err != nil {
			return nil, err
		}
		return box(v)
	}
}

func headers(r *record.Record) map[string]string {
	m := make(map[string]string, len(r.Headers))
	for _, h := range record.PublicHeaders(r.Headers) {
		m[string(h.Key)] = string(h.Value)
	}
	return m
}

// columns is the value of a row as a map.
func (f *Frame) columns(box func(row.Value) (any, error)) (any, error) {
	if f.record.Value == nil {
		return nil, nil
	}
	schema := &f.scope.shape.Fields
	m := make(map[string]any, len(schema.Columns))
	for i := range schema.Columns {
		v, err := schema.Get(f.record.Value, i)
		if err == nil {
			m[schema.Columns[i].Name], err = box(v)
		}
		if err != nil {
			return nil, err
		}
	}
	return m, nil
}

// name returns the evaluator for an identifier. Record attributes shadow fields of the same name,
// which are available as value.NAME.
func (s *Scope) name(name string) evaluator {
	if m, isMember := s.qualified[name]; isMember {
		return s.objectField(m)
	}
	if side := slices.Index(sideNames[:], name); side >= 0 && s.sides != nil {
		return ofSide(side, s.sides[side].wholeValue())
	}
	// After "key: topic", the name topic reads the record's key, and not the attribute. That matters
	// for a row that an aggregate emits at a checkpoint. Such a row has no topic, partition or offset
	// of its own, so only its key still has the value that the rows were grouped by.
	if name == s.shape.Key.Name && name != "value" && name != "" {
		return s.field(name)
	}
	switch name {
	case "key":
		return func(f *Frame) (row.Value, error) { return text(f.record.Key), nil }
	case "value":
		return s.value()
	case "timestamp":
		return func(f *Frame) (row.Value, error) { return row.OfInt(f.record.Visible()), nil }
	case "topic":
		return func(f *Frame) (row.Value, error) { return row.OfString(f.topic(f.record.Source)), nil }
	case "partition":
		return func(f *Frame) (row.Value, error) { return row.OfInt(int64(f.record.Partition)), nil }
	case "offset":
		return func(f *Frame) (row.Value, error) { return row.OfInt(f.record.Offset), nil }
	}
	return s.field(name)
}

func text(b []byte) row.Value {
	if b == nil {
		return row.Value{}
	}
	return row.OfText(b)
}

// value returns the evaluator for the record's whole value, which is null for a tombstone. It
// returns nil for a row, which is no single row.Value; see Frame.columns and rowObject.
func (s *Scope) value() evaluator {
	switch s.shape.Format {
	case format.JSON:
		s.readsValue = true
		return jsonValue
	case format.Row:
		return nil
	}
	codec := s.shape.Format.Codec()
	return func(f *Frame) (row.Value, error) {
		if f.record.Value == nil {
			return row.Value{}, nil
		}
		return codec.Decode(f.record.Value)
	}
}

func jsonValue(f *Frame) (row.Value, error) {
	if f.record.Value == nil {
		return row.Value{}, nil
	}
	if err := f.scan(); err != nil {
		return row.Value{}, err
	}
	return row.FromJSON(lazyjson.Trim(f.record.Value))
}

// field returns the evaluator for a column of a row, the named key, or a member of a JSON object. A
// column hides a key of the same name. With JSON values, the name always means a member, which is
// converted to its declared type if it has one.
func (s *Scope) field(name string) evaluator {
	i := s.shape.Fields.Index(name)
	switch {
	case i >= 0 && s.shape.Format == format.Row:
		return func(f *Frame) (row.Value, error) {
			if f.record.Value == nil {
				return row.Value{}, nil
			}
			return f.scope.shape.Fields.Get(f.record.Value, i)
		}
	case name == s.shape.Key.Name && name != "" && s.shape.Format != format.JSON:
		return func(f *Frame) (row.Value, error) {
			if f.record.Key == nil { // for a null key, an outer join emits a record without key bytes
				return row.Value{}, nil
			}
			return row.ParseText(f.record.Key, f.scope.shape.Key.Type)
		}
	}
	at, want := s.member(name), row.Any
	if i >= 0 {
		want = s.shape.Fields.Columns[i].Type
	}
	return func(f *Frame) (row.Value, error) {
		if err := f.scan(); err != nil {
			return row.Value{}, err
		}
		// A string without escape sequences is the text between its quotes, and needs no copy.
		if s := f.spans[at]; s.Form == lazyjson.PlainString && (want == row.String || want == row.Any) {
			return row.OfText(f.document[s.Start+1 : s.End-1]), nil
		}
		if v, ok := row.View(f.member(at), want); ok {
			return v, nil
		}
		return f.decode(at, want)
	}
}
