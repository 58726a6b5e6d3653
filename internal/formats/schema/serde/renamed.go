package serde

// A Protobuf field is its number, so a producer may rename it. A running job then keeps its column,
// because it matches fields by number. But a start loads the latest version of the subject, which lacks
// the column's name. This file finds the version from before the rename for such a table.

import (
	"context"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/protobuf"
	"github.com/weirstream/weir/internal/formats/schema/registry"
)

// followsRenames reports whether the columns of a table are bound to the latest version of a Protobuf
// subject.
func (o Options) followsRenames() bool {
	version, _ := o.version()
	return o.Format == Protobuf && o.View.Columns != nil && !o.IsLocal() && version == registry.Latest
}

// misfits counts the reasons why the columns do not fit the bound message m.
func (o Options) misfits(m schema.Message) int {
	var c columnCheck
	for _, column := range o.View.Columns.Fields {
		c.member("", column, m.Type())
	}
	return len(c.reasons)
}

// beforeRenames returns the newest of the versions that fit the most columns, with its message. Only
// a version counts whose columns are fields of each later one, because the number of a removed field
// may return with another meaning. If none fits more columns than latest does, which is a bound message,
// m is latest, and the version is zero.
func (c *Catalog) beforeRenames(
	ctx context.Context, o Options, latest schema.Message,
) (found registered, m schema.Message, err error) {
	subject, err := o.subject(latest.Name())
	if err != nil {
		return found, nil, err
	}
	m = latest
	later := []schema.Message{latest}
	for v, err := range c.history(ctx, o.Format, subject) {
		if err != nil || o.misfits(m) == 0 {
			return found, m, err
		}
		if earlier, err := v.schema.Named(latest.Name()); err == nil {
			earlier = o.bind(earlier)
			losesColumn := func(next schema.Message) bool { return !protobuf.KeepsColumns(earlier, next) }
			if o.misfits(earlier) < o.misfits(m) && !slices.ContainsFunc(later, losesColumn) {
				found, m = v, earlier
			}
			later = append(later, earlier)
		}
	}
	return found, m, nil
}

// fitColumns checks the columns against the bound messages of r. If a field has been renamed, it takes
// the messages from before. The error is about the latest ones.
func (r *Reader) fitColumns(ctx context.Context, c *Catalog) (err error) {
	o := r.options
	misfit := o.checkColumns(r.typ)
	if misfit == nil || !o.followsRenames() {
		return misfit
	}
	for i, latest := range slices.Clone(r.messages) {
		if _, r.messages[i], err = c.beforeRenames(ctx, o, latest); err != nil {
			return err
		}
	}
	if r.describe() != nil || o.checkColumns(r.typ) != nil {
		return misfit
	}
	return nil
}

// chooseBeforeRenames makes w write the version from before a rename. misfit is the error of choosing
// the latest version, which it returns if there is no such version.
func (w *Writer) chooseBeforeRenames(ctx context.Context, t *schema.Type, misfit error) error {
	if w.message == nil || !w.options.followsRenames() {
		return misfit
	}
	v, _, err := w.catalog.beforeRenames(ctx, w.options, w.message)
	if err != nil {
		return err
	}
	if v.schema == nil || w.choose(v.schema, "", t) != nil {
		return misfit
	}
	w.entry.Store(&v.Entry)
	return nil
}
