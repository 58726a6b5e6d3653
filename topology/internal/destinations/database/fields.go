package database

import (
	"regexp"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/internal/destinations/database/sqlsink"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/verb"
)

// timeWithDigits matches a type of time with the digits of a second that a column can have.
var timeWithDigits = regexp.MustCompile(`^(timestamp|local_timestamp|time)\(([0-6])\)$`)

// withColumns returns the known fields with the changes and additions that the user has written in
// the option "fields". The parameter given is that option.
//
// A time type there may have a precision from 0 to 6, as in timestamp(2). kind.WithColumns accepts
// only the precisions of whole units, such as 3 for milliseconds. So it gets the type without the
// precision, which is put into Scale afterwards. The sink compares that with its column's precision.
//
// Only a database knows the type json, which is any with the mark Verbatim. The same holds for
// int32, which is int with the precision sqlsink.Int32Digits.
func withColumns(c *verb.Compiler, known []schema.Field, given verb.Arg) []schema.Field {
	digits, own := map[string]int{}, map[string]*schema.Type{}
	given.Items = slices.Clone(given.Items)
	for i, a := range given.Items {
		if parts := timeWithDigits.FindStringSubmatch(a.Text); parts != nil {
			given.Items[i].Text, digits[a.Name] = parts[1], int(parts[2][0]-'0')
		}
		switch a.Text {
		case "json":
			given.Items[i].Text, own[a.Name] = "any", &schema.Type{Verbatim: true}
		case "int32":
			given.Items[i].Text, own[a.Name] = "int", &schema.Type{Kind: schema.Int, Precision: sqlsink.Int32Digits}
		}
	}

	fields := kind.WithColumns(c, known, given)
	for i, f := range fields {
		if scale, ok := digits[f.Name]; ok {
			fields[i].Type = &schema.Type{Kind: f.Type.Kind, Scale: scale}
		}
		if t := own[f.Name]; t != nil {
			fields[i].Type = t
		}
	}
	return fields
}
