package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// Restores reports whether the operator starts with entries. holds tells whether a stored step has any.
func Restores(t *Transition, holds func(step string) bool) bool {
	has := func(step string) bool { return slices.ContainsFunc(t.holders(step), holds) }
	own := !t.Empty && t.From != "" && HasEntries(t, holds) || t.waiting != nil && has(t.waiting.step)
	inherits := slices.ContainsFunc(t.inherited, func(w *waitingRecords) bool { return has(w.step) })
	return own || inherits || slices.ContainsFunc(t.former, func(f formerTable) bool { return has(f.name) })
}

// HasEntries reports whether the checkpoint has entries for the stored step of t.
func HasEntries(t *Transition, holds func(step string) bool) bool {
	return slices.ContainsFunc(t.holders(t.source()), holds)
}

// Walk passes the entries of a stored step to visit, in the order of their tables' names, key groups
// and keys. Two walks may be open at a time.
type Walk = func(step string, visit func(verb.Entry) error) error

// ConvertAll emits all entries with which the operator of t starts. c is a new Converter of t.
func ConvertAll(t *Transition, c *Converter, walk Walk, emit func(verb.Entry) error) error {
	if err := t.refuseUnsentRows(walk); err != nil {
		return err
	}

	walk = t.ranked.reading(t.omitted.reading(walk, c), c)
	if !t.Empty && t.From != "" {
		if err := convertOwn(t, c, walk, emit); err != nil {
			return err
		}
	}

	for _, table := range t.former {
		translate := table.translator()
		list := func(former []byte) error {
			key := translate(former)
			if key == nil {
				return nil
			}
			return c.marker.List(record.GroupOf(key, c.to), key, emit)
		}
		if err := walk(table.name, func(e verb.Entry) error { return stage.WrittenKeys(e, list) }); err != nil {
			return err
		}
	}
	return c.Finish(emit)
}

// convertOwn converts the entries that the operator of t has stored itself.
func convertOwn(t *Transition, c *Converter, walk Walk, emit func(verb.Entry) error) error {
	if err := t.waiting.convert(c, walk, emit); err != nil {
		return err
	}
	for _, records := range t.inherited {
		if err := records.convert(c, walk, emit); err != nil {
			return err
		}
	}
	if err := t.places.convert(t.source(), c, walk, emit); err != nil {
		return err
	}
	if err := wakeToRevise(t, c, walk, emit); err != nil {
		return err
	}
	if err := t.timers.convert(t.source(), c, walk, emit); err != nil {
		return err
	}
	if err := t.stream.convert(t.source(), c, walk, emit); err != nil {
		return err
	}

	spared, err := t.finals.convert(c, walk, emit)
	if err != nil {
		return err
	}

	return walk(t.source(), func(e verb.Entry) error {
		if spared.has(e.Key) {
			return nil
		}
		return c.Convert(e, emit)
	})
}

// translator returns the function that gives the key to list for a key of f, or nil for none.
func (f *formerTable) translator() func(key []byte) []byte {
	ordinary, retired := f.keys.start(f.sink), f.retired.start(f.sink)
	return func(listed []byte) []byte {
		sink, key, isRetired := backfill.CutRetired(listed)
		switch {
		case !isRetired:
			return ordinary(listed)
		case sink == f.formerSink:
			return retired(key)
		}
		return nil
	}
}
