package window

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// This file describes the state tables of a windowed operator, and renders their entries for "weir
// state". spec.go explains panes, cells and sealing.

// The tables. A change of their layout needs a new format version (Options.Form) in the state of
// each verb with windows.
const (
	// cellsTable has the cell of each pane that still gets records, unless the pane is in a pack. The
	// suffix of the composite key is the pane's name: its range of windows, as written by
	// Pane.AppendName.
	cellsTable = "windows"
	// sealedTable has a B+ tree for each key, which maps appendSealedKey to the cell of a sealed
	// pane. It also has the pack of each key, an entry with several panes; see pack.go.
	sealedTable = "panes"
	// sessionsTable has the start and the end of each key's session, as two big-endian int64.
	sessionsTable = "sessions"
)

const boundsSize = 2 * numberSize

var errCorrupt = step.Fatal(errors.New("a window in the state is corrupt"))

// appendSealedKey appends Last (record.AppendTime) and Last - First (uvarint), so that panes sort by
// the window after which they are dropped.
func appendSealedKey(dst []byte, p *Pane) []byte {
	return binary.AppendUvarint(record.AppendTime(dst, p.Last), uint64(p.Last-p.First))
}

// readSealedKey sets First and Last from a result of appendSealedKey, and reports whether it is
// valid.
func (p *Pane) readSealedKey(key []byte) (ok bool) {
	if len(key) <= numberSize {
		return false
	}
	further, n := binary.Uvarint(key[numberSize:])
	p.Last = record.ReadTime(key)
	p.First = p.Last - int64(further)
	return n > 0
}

// readName reads the name of a pane from the beginning of the suffix of a composite key.
func (p *Pane) readName(key []byte) (ok bool) {
	_, name, ok := verb.SplitKey(key)
	first, n := binary.Varint(name)
	if !ok || n <= 0 {
		return false
	}
	further, n := binary.Uvarint(name[n:])
	p.First, p.Last = first, first+int64(further)
	return n > 0
}

func readBounds(stored []byte) (start, end int64, err error) {
	if len(stored) != boundsSize {
		return 0, 0, errCorrupt
	}
	return int64(binary.BigEndian.Uint64(stored)), int64(binary.BigEndian.Uint64(stored[numberSize:])), nil
}

// RenderFunc appends stored bytes as a JSON value on one line.
type RenderFunc func(dst, stored []byte) ([]byte, error)

// Tables returns the tables of the operator. "weir state" shows each cell with render, and buffered
// records as input describes them. The window tables are Unchecked, which saves hashing the key of
// each write. In return, the handlers must wrap the errors of these tables with step.Fatal.
func (o *Options) Tables(input keyed.Values, render RenderFunc) []verb.TableSpec {
	r, queue := o.renderer(render), keyed.QueueTable(keyed.Input{Values: input})
	tables := []verb.TableSpec{queue, {Name: cellsTable, Keys: verb.CompositeKeys, Unchecked: true, Render: r.named}}
	switch {
	case o.Sessions():
		tables = append(tables, verb.TableSpec{Name: sessionsTable, Unchecked: true, Render: renderBounds})
	case o.Merges():
		// These are hopping windows, which store panes in packs. Shown makes "weir state" list the
		// panes in the same way wherever they are stored.
		tables[1].Shown = shownCells
		tables = append(tables, verb.TableSpec{
			Name: sealedTable, Keys: verb.CompositeKeys, Unchecked: true, Render: r.sealed, Shown: shownSealed,
		})
	}
	return tables
}

// RenderByPane returns the function that shows an entry as JSON, for a table whose key suffixes
// begin with Pane.AppendName. An entry is omitted if render returns nil.
func (o *Options) RenderByPane(render RenderFunc) func(verb.Entry, verb.GroupValues) (verb.Rendered, error) {
	return o.renderer(render).named
}

// RewriteCells returns the value of an entry after rewrite was applied to the cells in it. rewrite
// appends the new cell to dst. An entry without cells is returned as it is.
func RewriteCells(e verb.Entry, rewrite func(dst, cell []byte) ([]byte, error)) ([]byte, error) {
	switch e.Table {
	case cellsTable:
		return rewrite(nil, e.Value)
	case sealedTable:
		if isPack(e.Key) {
			return pack(e.Value).rewrite(rewrite)
		}
		return btree.RewriteValues(e.Value, rewrite)
	}
	return e.Value, nil
}

// renderer shows the entries of the tables as JSON. contents renders a cell.
type renderer struct {
	sessions bool
	grid     func() (*grid, error)
	contents RenderFunc
}

func (o *Options) renderer(contents RenderFunc) *renderer {
	return &renderer{
		sessions: o.Sessions(), contents: contents, grid: sync.OnceValues(func() (*grid, error) { return newGrid(o.Spec) }),
	}
}

// appendPane appends the first window of a pane, the number of its windows, and its contents.
func (r *renderer) appendPane(dst []byte, p *Pane, stored []byte) ([]byte, error) {
	contents, err := r.contents(nil, stored)
	if err != nil || contents == nil {
		return dst, err
	}
	if r.sessions {
		return fmt.Appendf(dst, `{"contents":%s}`, contents), nil
	}
	g, err := r.grid()
	if err != nil {
		return nil, err
	}
	// A cumulative window, such as a daily total that is emitted every hour, stores the total of its
	// closed steps as a pane that begins at stepZero; see cumulative.go.
	if g.Cumulative() && p.First == stepZero(p.First) {
		return fmt.Appendf(appendBounds(dst, g.start(p.Last), g.end(p.Last)), `,"closed_steps":%s}`, contents), nil
	}
	dst = appendBounds(dst, g.start(p.First), g.end(p.First))
	if g.Hopping() || g.Cumulative() {
		dst = fmt.Appendf(dst, `,"windows":%d`, p.Last-p.First+1)
	}
	return fmt.Appendf(dst, `,"contents":%s}`, contents), nil
}

func appendBounds(dst []byte, start, end int64) []byte {
	return fmt.Appendf(dst, `{%q:%q,%q:%q`, StartColumn, eventtime.Format(start), EndColumn, eventtime.Format(end))
}

// named renders an entry whose key has the name of a pane.
func (r *renderer) named(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	var p Pane
	if !p.readName(e.Key) {
		return verb.Rendered{}, errCorrupt
	}
	text, err := r.appendPane(nil, &p, e.Value)
	return verb.Rendered{JSON: text}, err
}

// panesOf returns the panes in an entry of sealedTable in the form of B+ tree entries, the oldest
// first. A pack stores the newest first, so its panes are reversed.
func panesOf(e verb.Entry) (entries []btree.Entry, err error) {
	if !isPack(e.Key) {
		return btree.Leaf(e.Value)
	}
	err = pack(e.Value).each(func(p *Pane, cell []byte) error {
		entries = append(entries, btree.Entry{Key: appendSealedKey(nil, p), Value: cell})
		return nil
	})
	slices.Reverse(entries)
	return entries, err
}

// sealed renders an entry of sealedTable, which is a pack or a node of a tree, as an array of
// panes.
func (r *renderer) sealed(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	entries, err := panesOf(e)
	if err != nil || len(entries) == 0 {
		return verb.Rendered{}, err
	}
	text := []byte{'['}
	for _, entry := range entries {
		var p Pane
		if !p.readSealedKey(entry.Key) {
			return verb.Rendered{}, errCorrupt
		}
		if text, err = r.appendPane(text, &p, entry.Value); err != nil {
			return verb.Rendered{}, err
		}
		text = append(text, ',')
	}
	text[len(text)-1] = ']'
	return verb.Rendered{JSON: text}, nil
}

func renderBounds(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	start, end, err := readBounds(e.Value)
	return verb.Rendered{JSON: append(appendBounds(nil, start, end), '}')}, err
}
