package expression

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/internal/report/rates"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// valueWatch looks for two mistakes that cause no error when SQL reads a JSON field or a part of one:
// a member of a ROW that no record has, and epoch seconds in a timestamp. All frames share it.
type valueWatch struct {
	// name is the last part of path. It is empty for the elements of an ARRAY or a MAP.
	name, path string
	typ        types.Type
	// parts has a watch for each member of this value that an expression reads. An ARRAY or a MAP
	// has one watch for all its elements.
	parts []*valueWatch

	// rate tells only whether an object has had this member. It is nil unless the value is a member
	// of a ROW.
	rate *rates.Field
	// hasSeconds is true once this timestamp has been a number that is a recent time if read as epoch
	// seconds.
	hasSeconds atomic.Bool
	// lacking counts the objects without this member, and siblings has the names in one of them.
	lacking  atomic.Int64
	siblings atomic.Pointer[[]string]
}

// searchEvery is the sampling interval for lists and objects. Each frame, and each instruction of a
// fast path, counts those that it reads. It searches all of the first countEvery (1,024), and after
// that one in searchEvery.
const searchEvery = 251

// watchValues adds the fields and the parts of fields that e reads.
func (s *Scope) watchValues(e *expr.Expr) {
	if w := s.watchSelected(e); w != nil {
		w.addAllParts(&s.Rates)
		return
	}
	for _, arg := range e.Args {
		s.watchValues(arg)
	}
}

// watchSelected returns the watch of the field or the part that e selects, and adds it if it is new.
// A part is selected by ITEM with a constant name or index, as in customer.city. The result is nil
// for any other e, and for a field that is not JSON or needs no watch.
func (s *Scope) watchSelected(e *expr.Expr) *valueWatch {
	if e.Op == expr.Field {
		if s.valueWatchOf(e) == nil && s.isJSONField(e.Name) && needsWatch(e.Type) {
			s.watched.values = append(s.watched.values, &valueWatch{name: e.Name, path: e.Name, typ: e.Type})
		}
		return s.valueWatchOf(e)
	}
	if !e.Calls("ITEM") || e.Args[1].Op != expr.Literal {
		return nil
	}

	if outer := s.watchSelected(e.Args[0]); outer != nil && outer.typ.IsNested() {
		return outer.part(e.Args[1].Name, e.Type, &s.Rates)
	}
	return nil
}

// needsWatch reports whether a value of type t can have one of the two mistakes: it is a ROW or a
// timestamp, or a collection of those.
func needsWatch(t types.Type) bool {
	if t.Kind == types.Array || t.Kind == types.Map {
		return needsWatch(t.Element())
	}
	return t.Kind == types.Struct || t.IsTimestamp()
}

func (s *Scope) isJSONField(name string) bool {
	if side, _ := SideOf(name); side >= 0 && s.sides != nil {
		return s.sides[side].shape.Format == format.JSON
	}
	return s.shape.Format == format.JSON
}

// valueWatchOf returns the watch of the field that e reads. It returns nil if e is no field, or if
// the field has no watch.
func (s *Scope) valueWatchOf(e *expr.Expr) *valueWatch {
	for _, w := range s.watched.values {
		if e.Op == expr.Field && w.name == e.Name && w.typ == e.Type {
			return w
		}
	}
	return nil
}

// part returns the watch of a member or of the elements of w, and adds it if it is new.
func (w *valueWatch) part(name string, t types.Type, fields *rates.Fields) *valueWatch {
	path := w.path + "." + name
	if w.typ.Kind != types.Struct {
		name, path = "", w.path
	}

	if i := slices.IndexFunc(w.parts, func(p *valueWatch) bool { return p.name == name }); i >= 0 {
		return w.parts[i]
	}
	added := &valueWatch{name: name, path: path, typ: t}
	if w.typ.Kind == types.Struct {
		added.rate = fields.Add(path)
	}
	w.parts = append(w.parts, added)
	return added
}

// addAllParts watches everything below w, for an expression that uses the whole value.
func (w *valueWatch) addAllParts(fields *rates.Fields) {
	switch w.typ.Kind {
	case types.Array, types.Map:
		w.part("", w.typ.Element(), fields).addAllParts(fields)
	case types.Struct:
		for _, m := range w.typ.Members() {
			w.part(m.Name, m.Type, fields).addAllParts(fields)
		}
	}
}

// around returns an evaluator that calls read and shows the result to the watch. If w is nil, it
// returns read itself.
func (w *valueWatch) around(read evaluator) evaluator {
	if w == nil {
		return read
	}
	return func(f *Frame) (row.Value, error) {
		v, err := read(f)
		w.observe(&v, &f.nestedValues)
		return v, err
	}
}

// emit adds an instruction to the fast path that shows the value of x to the watch. w and x may be
// nil.
func (w *valueWatch) emit(b *typed.Builder, x *typed.Register) *typed.Register {
	if w == nil {
		return x
	}
	b.Pure(fmt.Sprintf("watch %p", w), func(*typed.Register) typed.Instruction {
		var nestedValues int64
		return func() bool {
			w.observe(&x.Value, &nestedValues)
			return true
		}
	}, x)
	return x
}

// observe examines a value that an expression has read. It checks each integer, but only a sample
// of the lists and objects, which the caller's nestedValues counts.
func (w *valueWatch) observe(v *row.Value, nestedValues *int64) {
	switch v.Kind() {
	case row.IsInt:
		w.noteNumber(v.Int())
	case row.IsJSON:
		*nestedValues++
		if *nestedValues <= countEvery || *nestedValues%searchEvery == 0 {
			w.search(v.Text())
		}
	}
}

func (w *valueWatch) noteNumber(n int64) {
	if timetext.IsRecent(n, time.Second) && w.typ.IsTimestamp() && !w.hasSeconds.Load() {
		w.hasSeconds.Store(true)
	}
}

// search examines the JSON text of the value that w watches, which a scan has validated. It checks a
// timestamp that is a number, and descends into the elements or the watched members of anything
// nested. It ignores a text that does not fit the type.
func (w *valueWatch) search(text []byte) {
	element := func(text []byte) error {
		w.parts[0].search(text)
		return nil
	}

	switch kind := w.typ.Kind; {
	case w.typ.IsTimestamp() && text[0]-'0' <= 9: // the text begins with a digit
		n, _ := strconv.ParseInt(string(text), 10, 64) // the expression refuses other numbers
		w.noteNumber(n)
	case kind == types.Array && text[0] == '[':
		_ = lazyjson.Elements(text, element)
	case kind == types.Map && text[0] == '{':
		_ = lazyjson.Members(text, func(_, value []byte) error { return element(value) })
	case kind == types.Struct && text[0] == '{':
		for _, member := range w.parts {
			member.searchIn(text)
		}
	}
}

// searchIn looks for the member w in a JSON object. It searches the value of the member, or counts
// the object as one that lacks it.
func (w *valueWatch) searchIn(object []byte) {
	// The member is known to exist, and its value can have neither mistake.
	if w.rate.Seen() && !needsWatch(w.typ) {
		return
	}

	var found [1][]byte
	if lazyjson.Fields(object, []string{w.name}, found[:]) == nil && found[0] != nil {
		w.rate.See()
		w.search(found[0])
	} else if w.lacking.Add(1) == 1 {
		w.siblings.Store(memberNames(object))
	}
}

// withParts returns the watches and all their parts.
func withParts(watches []*valueWatch) (all []*valueWatch) {
	for _, w := range watches {
		all = append(append(all, w), withParts(w.parts)...)
	}
	return all
}

// unseenMembers returns the watched members that some examined object has lacked, and none has had.
func (s *Scope) unseenMembers() (unseen []UnseenField) {
	all := withParts(s.watched.values)
	for _, w := range all {
		siblings := w.siblings.Load()
		if siblings == nil || w.rate.Seen() {
			continue
		}

		isRead := func(sibling string) bool {
			path := strings.TrimSuffix(w.path, w.name) + sibling
			return slices.ContainsFunc(all, func(other *valueWatch) bool { return other.path == path })
		}
		unseen = append(unseen, UnseenField{w.path, w.lacking.Load(), advice(w.name, *siblings, isRead)})
	}
	return unseen
}

// FieldsInSeconds returns the timestamps that have had a number which looks like epoch seconds. s may
// be nil, and any goroutine may call it.
func (s *Scope) FieldsInSeconds() (paths []string) {
	if s == nil {
		return nil
	}
	for _, w := range withParts(s.watched.values) {
		if w.hasSeconds.Load() {
			paths = append(paths, w.path)
		}
	}
	return paths
}
