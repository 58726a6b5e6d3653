package files

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
)

// This file finds out at compile time whether the Parquet columns can take the values of a topic.

// CheckWriter implements kind.WriterChecker. The files are filled from a Kafka topic, to which
// several sinks may write. writer is one of those sinks, and reader names the sink whose section
// files was compiled to t. A value that can never fit is an error, and one that may not fit is a
// warning.
func (t Compiled) CheckWriter(c *kind.Compiler, reader string, writer *kind.Sink) {
	refuse := c.Refuse
	if t.Reject { // a refused record is set aside and blocks nothing, so a warning is enough
		refuse = c.Warn
	}

	if slices.ContainsFunc(writer.Inputs, func(in kind.Input) bool { return in.Format == format.Int64 }) {
		refuse("sinks."+writer.Name, "writes int64 values to the files of sink "+reader+", expected JSON objects")
	}
	if t.Format != files.Parquet {
		return
	}

	fields, open := writer.Types.Fields, writer.Types.Open
	fit := parquetFit{declared: t.Declared, anySpelling: open || writer.Encoding.HasSchema()}
	columns := &schema.Type{Fields: t.Fields}
	for _, f := range parquetFields(writer, fields) {
		path, column := "sinks."+reader+".files.fields."+f.Name, columns.Field(f.Name)
		switch problem := fit.problem(f.Type, column); {
		case slices.Contains(t.InPath, f.Name): // the field is in the directory's name, and needs no column
		case problem != "" && (open || fit.someCanFit(f.Type, column)):
			// If open is true, the values may have more fields than the known ones, and the known
			// types are only declarations. Nothing checks a field that passes through unchanged, so
			// it may have another type that fits.
			c.Warn(path, fmt.Sprintf("may refuse the values of sink %s: %s", writer.Name, problem))
		case problem != "":
			refuse(path, fmt.Sprintf("can never take the values of sink %s: %s", writer.Name, problem))
		case column != nil && hasMorePlaces(f.Type, column):
			c.Warn(path, fmt.Sprintf(
				"takes a quotient, so most records would be refused; round it to %d places first", column.Scale))
		}
	}
}

// hasMorePlaces reports whether value is the result of a decimal division, with more places than
// column keeps. A quotient has at least 38 places (widestDecimal), so any decimal with that many
// counts as one. A column whose type has Quotient set rounds such a value. Any other decimal or
// integer column refuses it.
func hasMorePlaces(value, column *schema.Type) bool {
	isQuotient := value.Kind == schema.Decimal && (value.Quotient || value.Scale >= widestDecimal)
	isExact := column.Kind == schema.Decimal || column.Kind == schema.Int
	return isQuotient && isExact && !column.Quotient && column.Scale < widestDecimal
}

// parquetFit compares the types of values with those of Parquet columns.
type parquetFit struct {
	// declared is files.Target.Declared. If it is true, the files omit a field that has no column.
	// Otherwise they refuse the record.
	declared bool
	// anySpelling is true if the type of a decimal or a time does not tell its form in JSON: either
	// may arrive as a string or as a number.
	anySpelling bool
}

// problem returns the reason why column refuses values of the type value, unless they are null. It
// returns "" if such a value can fit. column is nil for a field that has no column.
func (p parquetFit) problem(value, column *schema.Type) string {
	value = kind.OrAny(value)
	switch {
	case column == nil && p.declared:
		return ""
	case column == nil:
		return "the field has no column; add it"
	case column.Scale > logical.MaxDigits:
		return fmt.Sprintf("a decimal has at most %d places", logical.MaxDigits)
	// Nothing can be ruled out if either type, or the members of the column, are unknown.
	case value.Kind == schema.Any || column.Kind == schema.Any || column.Kind == schema.Record && column.Fields == nil:
		return ""
	case !slices.Contains(p.columnKinds(value.Kind), column.Kind):
		return fmt.Sprintf("a value of type %s does not fit a column of type %s; "+
			"change the column's type, or convert the field with a map",
			files.KindName(value.Kind), files.KindName(column.Kind))
	case value.Element != nil:
		return p.problem(value.Element, kind.OrAny(column.Element))
	}

	for _, f := range value.Fields {
		member := column.Field(f.Name)
		if column.Kind == schema.Map {
			member = kind.OrAny(column.Element)
		}
		if problem := p.problem(f.Type, member); problem != "" {
			return "in " + f.Name + ", " + problem
		}
	}
	return ""
}

// someCanFit reports whether some values of a field may fit, although the method problem has found a
// mismatch. If the mismatch is in a member of a nested value, the values without that member still
// fit. A field without a type may be the constant null, which needs no column.
func (p parquetFit) someCanFit(value, column *schema.Type) bool {
	value = kind.OrAny(value)
	if column == nil {
		return value.Kind == schema.Any
	}

	isNested := value.Element != nil || len(value.Fields) > 0
	return isNested && slices.Contains(p.columnKinds(value.Kind), column.Kind)
}

// columnKinds returns the kinds of the columns that take some values of kind k. The values reach
// the files as JSON, where a number may be an epoch time, and a string may hold a time, a decimal,
// bytes or a UUID.
func (p parquetFit) columnKinds(k schema.Kind) []schema.Kind {
	instants := []schema.Kind{schema.Timestamp, schema.LocalTimestamp, schema.Date}
	numbers := append([]schema.Kind{schema.Int, schema.Float, schema.Decimal}, instants...)
	switch isInstant := slices.Contains(instants, k); {
	case p.anySpelling && (isInstant || k == schema.Decimal):
		return append(numbers, schema.String)
	case isInstant:
		return append(instants, schema.String)
	case slices.Contains(numbers, k):
		return numbers
	case k == schema.String:
		return append(instants, schema.String, schema.Decimal, schema.Bytes, schema.UUID, schema.Time)
	case k == schema.Record || k == schema.Map:
		return []schema.Kind{schema.Record, schema.Map}
	case k == schema.Bool || k == schema.List:
		return []schema.Kind{k}
	}
	return []schema.Kind{k, schema.String}
}
