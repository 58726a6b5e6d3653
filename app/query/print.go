package query

import (
	"bytes"
	"iter"
	"maps"
	"slices"

	"github.com/weirstream/weir/app/query/display"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// rows yields a mark and a JSON object for each line of the output. The mark is printed before the
// row, such as the + or - of a change, and may be empty.
type rows = iter.Seq2[string, []byte]

// result takes the changes of a query and prints them.
type result interface {
	// add takes a row, or nil for a deletion. It does not keep its arguments.
	add(key, object []byte)
	// show prints what can be printed before the end. notes describe the state of the query.
	show(notes []string) error
	// complete reports whether further input cannot change the result.
	complete() bool
	// stop ends a display that updates in place, so that messages can be written to the terminal.
	// finish prints the rest of the result.
	stop()
	finish() error
}

// inPlace reports whether the result is a table that updates in place.
func (e *execution) inPlace() bool { return e.Screen != nil && e.feed.live && !e.JSON }

// newResult chooses how the result is printed. With the option Final, the query stops at the current
// end of its input, and prints only the rows that remain then. Rows are then held until the end if
// they can change or need sorting, or if the query may run again because of an empty aggregate; see
// session.answer.
func (e *execution) newResult() result {
	out := e.script.Last[0]
	var names []string
	var variants []bool
	for _, c := range out.Relation.Columns {
		names = append(names, c.Field)
		variants = append(variants, c.Value.Type.Kind == types.Variant)
	}
	if out.Order != nil {
		// The last column has the values of ORDER BY, and is not shown.
		names = names[:len(names)-1]
	}
	p := printed{display.NewPrinter(e.status.Before(e.Out), names, e.JSON)}
	p.Variants = variants
	switch updating := out.Relation.Updating; {
	case e.inPlace():
		table := display.NewLive(e.Out, e.Screen, names, updating)
		table.Variants = variants
		return live{table}
	case !e.Final:
		p.Indent()
		return &changelog{printed: p, mark: "+ ", updating: updating, current: map[string][]byte{}}
	case updating || out.Order != nil || e.pipeline.Probes != nil:
		return &remaining{printed: p, Output: out, byKey: map[string][]byte{}}
	}
	return &changelog{printed: p}
}

// printed is the common part of the results that print line after line.
type printed struct{ *display.Printer }

func (p printed) show([]string) error { return p.Flush() }
func (printed) complete() bool        { return false }
func (printed) stop()                 {}
func (p printed) finish() error       { return p.Close() }

// changelog prints each new row after mark. In an updating result, it first prints the row that is
// replaced or deleted after "- ", and skips an update that changes nothing. current has the row of
// each key for that.
type changelog struct {
	printed
	mark     string
	updating bool
	current  map[string][]byte
}

func (c *changelog) add(key, object []byte) {
	old := c.current[string(key)]
	if bytes.Equal(old, object) {
		return
	}
	if old != nil {
		c.Row("- ", old)
	}
	if object == nil {
		delete(c.current, string(key))
	} else {
		c.Row(c.mark, object)
		if c.updating {
			c.current[string(key)] = append(old[:0], object...)
		}
	}
}

// remaining holds the rows until the end. Without ORDER BY, it prints the rows of a stream in their
// order, and those of a table by the text of their keys.
type remaining struct {
	printed
	*relation.Output
	byKey map[string][]byte
	list  [][]byte
}

func (r *remaining) add(key, object []byte) {
	switch {
	case object == nil:
		delete(r.byKey, string(key))
	case r.Relation.Updating:
		r.byKey[string(key)] = append(r.byKey[string(key)][:0], object...)
	default:
		r.list = append(r.list, bytes.Clone(object))
		// Pruning sorts the list, so it waits until there are more than twice the needed rows.
		if r.Order != nil && (len(r.list)-chunkRows)/2 > r.needed() {
			r.prune()
		}
	}
}

// by returns the column with the values of ORDER BY.
func (r *remaining) by() relation.Column { return r.Relation.Columns[len(r.Relation.Columns)-1] }

// needed returns how many of the first rows decide the result.
func (r *remaining) needed() int {
	return r.Order.Limit + r.Order.Offset
}

// prune sorts the rows of a stream, and drops those that are beyond OFFSET and LIMIT.
func (r *remaining) prune() {
	all := make([]sortable, len(r.list))
	for i, object := range r.list {
		all[i] = sortable{object, cutValues(object, r.by()).values}
	}
	sortRows(all, r.Order)
	r.list = r.list[:r.needed()]
	for i := range r.list {
		r.list[i] = all[i].object
	}
}

// complete reports whether a stream with LIMIT and without ORDER BY has enough rows. With ORDER BY,
// any later row could still sort first.
func (r *remaining) complete() bool {
	return r.Order != nil && len(r.Order.By) == 0 && len(r.list) >= r.needed()
}

// finish prints the held rows, after it has applied ORDER BY, OFFSET and LIMIT.
func (r *remaining) finish() error {
	for _, key := range slices.Sorted(maps.Keys(r.byKey)) {
		r.list = append(r.list, r.byKey[key])
	}
	var lines rows = func(yield func(string, []byte) bool) {
		for _, object := range r.list {
			if !yield("", object) {
				return
			}
		}
	}
	if r.Order != nil {
		lines = sorted(lines, r.by(), r.Order)
	}
	for mark, object := range lines {
		r.Row(mark, object)
	}
	return r.Close()
}

// firstRows applies LIMIT and OFFSET to a stream.
type firstRows struct {
	result
	order *syntax.Order
	seen  int
}

func (f *firstRows) add(key, object []byte) {
	if f.seen >= f.order.Offset && !f.complete() {
		f.result.add(key, object)
	}
	f.seen++
}

func (f *firstRows) complete() bool {
	return f.order.Limit != syntax.NoLimit && f.seen-f.order.Offset >= f.order.Limit
}

// live is the result that updates in place.
type live struct{ *display.Live }

func (l live) add(key, object []byte)    { l.Put(key, object) }
func (l live) show(notes []string) error { return l.Draw(notes) }
func (live) complete() bool              { return false }
func (l live) stop()                     { l.Leave() }
func (l live) finish() error             { return l.Print() }
