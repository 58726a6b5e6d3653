package datafile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"
)

// A file may have been written with an earlier schema. Since then columns may have been added at
// any depth, dropped, renamed, reordered, widened or made optional. This file maps its columns to
// those of a Layout.

// ErrForeign marks a file that other engines can read, but this package cannot.
var ErrForeign = errors.New("the file has a form that Weir does not read")

// projection says how the values of a leaf follow from a column of a file.
//
// A leaf that the file lacks is null wherever its parent is present. It takes that structure from
// the column that shares most of its ancestors.
type projection struct {
	// source is the index of the file's column, or -1 if the leaf has the value constant in every row.
	source   int
	constant parquet.Value
	// definitions maps the source's definition levels. -1 marks a null in a required column.
	definitions []int
	// depth is the number of lists and maps that are around both the leaf and the source.
	depth int
	// convert is nil if the values stay as they are.
	convert func(parquet.Value) parquet.Value
}

type fileColumn struct {
	*parquet.Column
	steps []step
}

func columnsBelow(parent *parquet.Column, steps []step) (leaves []fileColumn) {
	for _, c := range parent.Columns() {
		own := append(slices.Clone(steps), step{id: c.ID(), optional: c.Optional(), repeated: c.Repeated()})
		if c.Leaf() {
			leaves = append(leaves, fileColumn{c, own})
		} else {
			leaves = append(leaves, columnsBelow(c, own)...)
		}
	}
	return leaves
}

func (l *Layout) project(root *parquet.Column, needed []int) ([]projection, error) {
	columns := columnsBelow(root, nil)
	for _, c := range columns {
		if err := l.checkColumn(c); err != nil {
			return nil, err
		}
	}
	projections := make([]projection, len(l.Leaves))
	for i, leaf := range l.Leaves {
		p, ok := leaf.project(columns, slices.Contains(needed, leaf.ID))
		if !ok {
			return nil, fmt.Errorf("%w: the column %s is missing or has another type", ErrForeign, leaf.Path)
		}
		projections[i] = p
	}
	return projections, nil
}

func (l *Leaf) project(columns []fileColumn, isNeeded bool) (p projection, ok bool) {
	var source fileColumn
	shared := 0
	for _, c := range columns {
		n := sharedSteps(l.steps, c.steps)
		if c.ID() == l.ID && n < len(l.steps) {
			return p, false
		}
		if n > shared {
			source, shared = c, n
		}
	}

	if initial := Default(l.Type, l.InitialDefault); shared == 0 && len(l.steps) == 1 && !initial.IsNull() {
		return projection{source: -1, constant: initial.Level(0, l.Definition, 0)}, !isNeeded
	}
	if shared == len(l.steps) {
		p.convert, ok = l.conversionFrom(source.Type())
	} else {
		p.convert = func(parquet.Value) parquet.Value { return parquet.Value{} }
		ok = !isNeeded && l.steps[shared].optional && !l.steps[shared].hasDefault
	}
	if shared == 0 {
		return projection{source: -1}, ok
	}
	p.source = source.Index()
	for level := range source.MaxDefinitionLevel() + 1 {
		p.definitions = append(p.definitions, mapDefinition(level, source.steps, l.steps[:shared]))
	}
	for _, s := range l.steps[:shared] {
		if s.repeated {
			p.depth++
		}
	}
	return p, ok
}

func sharedSteps(a, b []step) (n int) {
	for n < min(len(a), len(b)) && a[n].repeated == b[n].repeated && (a[n].repeated || a[n].id == b[n].id) {
		n++
	}
	return n
}

// mapDefinition returns the level along the steps to that says the same as level along from.
func mapDefinition(level int, from, to []step) (mapped int) {
	for i, s := range to {
		level -= from[i].defines()
		switch {
		case level >= 0:
			mapped += s.defines()
		case s.defines() == 0:
			return -1
		default:
			return mapped
		}
	}
	return mapped
}

// conversionFrom returns the function that promotes a stored value, or nil if none is needed. It
// reports false if the stored type means something else.
func (l *Leaf) conversionFrom(stored parquet.Type) (convert func(parquet.Value) parquet.Value, ok bool) {
	var meaning any
	if logical := stored.LogicalType(); logical != nil {
		meaning = logical.Value
	}
	switch t := l.Type.(type) {
	case ice.DecimalType:
		decimal, is := meaning.(*format.DecimalType)
		return l.FromUnscaled, is && int(decimal.Scale) == t.Scale() && int(decimal.Precision) <= t.Precision()
	case ice.TimestampType, ice.TimestampTzType:
		timestamp, is := meaning.(*format.TimestampType)
		return nil, is && isMicros(timestamp.Unit)
	case ice.TimestampNsType, ice.TimestampTzNsType:
		timestamp, is := meaning.(*format.TimestampType)
		return nil, is && isNanos(timestamp.Unit)
	case ice.TimeType:
		clock, is := meaning.(*format.TimeType)
		return nil, is && isMicros(clock.Unit)
	}

	return l.promotionFrom(stored, meaning)
}

// promotionFrom is conversionFrom for the types without a scale or a unit.
func (l *Leaf) promotionFrom(stored parquet.Type, meaning any) (convert func(parquet.Value) parquet.Value, ok bool) {
	kind := stored.Kind()
	switch integer, is := meaning.(*format.IntType); {
	case is && !integer.IsSigned:
		return nil, false
	case kind == parquet.Int32 && l.Kind == parquet.Int64:
		return func(v parquet.Value) parquet.Value { return parquet.Int64Value(int64(v.Int32())) }, true
	case kind == parquet.Float && l.Kind == parquet.Double:
		return func(v parquet.Value) parquet.Value { return parquet.DoubleValue(float64(v.Float())) }, true
	}
	return nil, kind == l.Kind && (kind != parquet.FixedLenByteArray || stored.Length() == l.Size)
}

func isMicros(unit format.TimeUnit) bool {
	_, is := unit.Value.(*format.MicroSeconds)
	return is
}

func isNanos(unit format.TimeUnit) bool {
	_, is := unit.Value.(*format.NanoSeconds)
	return is
}

// FromUnscaled converts a decimal of any storage to that of l. Its digits must fit.
func (l *Leaf) FromUnscaled(v parquet.Value) parquet.Value {
	if v.Kind() == l.Kind && (l.Kind != parquet.FixedLenByteArray || len(v.ByteArray()) == l.Size) {
		return v
	}
	wide := Unscaled(v)
	switch l.Kind {
	case parquet.Int32:
		return parquet.Int32Value(int32(binary.BigEndian.Uint32(wide[12:])))
	case parquet.Int64:
		return parquet.Int64Value(int64(binary.BigEndian.Uint64(wide[8:])))
	}
	return parquet.FixedLenByteArrayValue(slices.Clone(wide[len(wide)-l.Size:]))
}
