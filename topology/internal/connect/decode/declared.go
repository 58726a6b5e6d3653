package decode

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// A source may declare a field as a timestamp, a date or a decimal with a precision. The decoder
// checks those fields, and rewrites each timestamp to the form that the formats with schemas give:
// in UTC, with a fixed number of digits. Such texts sort as the times do, so keys, min, max and top
// can simply compare them as strings.

// declare sets s.declared to the times and the decimals with a precision among all declared fields.
// A field of any other type is checked by the expressions that read it.
func (s *Source) declare(all *scalar.Type) {
	if all == nil {
		return
	}
	for _, f := range all.Fields {
		if scalar.IsTime(f.Type) || f.Type.Precision > 0 {
			s.declared.Fields = append(s.declared.Fields, f)
		}
	}
	slices.SortFunc(s.declared.Fields, func(a, b schema.Field) int { return strings.Compare(a.Name, b.Name) })
}

// DeclaredTimes returns the fields whose text the decoder changes. s may be nil.
func (s *Source) DeclaredTimes() (fields []schema.Field) {
	if s == nil {
		return nil
	}
	for _, f := range s.declared.Fields {
		if scalar.IsTime(f.Type) {
			fields = append(fields, f)
		}
	}
	return fields
}

// Describe lists declared fields. Checkpoints store the text.
func Describe(fields ...schema.Field) string {
	var parts []string
	for _, f := range fields {
		parts = append(parts, f.Name+" as "+schemas.DeclaredName(f.Type))
	}
	return strings.Join(parts, ", ")
}

// convertDeclared returns a JSON object with its declared fields converted. All other bytes are kept.
func (o *Operator) convertDeclared(b *record.Batch, object []byte) ([]byte, error) {
	object, err := lazyjson.Value(object)
	if err != nil || isNull(object) { // a later step treats null as a deletion, or refuses it
		return object, err
	}
	// out has the converted form of object[:copied]. The index copied stays 0 if no field changes.
	out, copied := o.converted[:0], 0
	err = lazyjson.Members(object, func(name, value []byte) (err error) {
		t := o.source.declared.Field(string(name))
		if t == nil || string(value) == "null" {
			return nil
		}
		if o.field, err = appendDeclared(o.field[:0], value, t); err != nil {
			return columnerror.WrapRead(string(name), err)
		}
		if string(o.field) != string(value) {
			at := cap(object) - cap(value) // value is a view into object
			out, copied = append(append(out, object[copied:at]...), o.field...), at+len(value)
		}
		return nil
	})
	if err != nil || copied == 0 {
		return object, err
	}
	o.converted = append(out, object[copied:]...)
	return format.Copy(b, o.converted), nil
}

// appendDeclared appends the form that a JSON value has as type t, which is a time or a decimal
// with a precision. A decimal is only checked. A date must have no time of day. A timestamp is
// written in UTC with t.Scale digits after the seconds, and is an error if that would lose a digit
// other than 0. The infinities of PostgreSQL pass unchanged.
func appendDeclared(dst, value []byte, t *schema.Type) ([]byte, error) {
	if t.Kind == schema.Decimal {
		_, err := logical.ParseDecimal(dst, value, t.Precision, t.Scale)
		return append(dst, value...), err
	}
	v, err := row.FromJSON(value)
	text := timetext.WithISODate(string(v.Text()))
	if text == logical.Infinity || text == logical.NegativeInfinity {
		return lazyjson.AppendQuoted(dst, v.Text()), nil
	}
	at, _, ok := timetext.Parse(text)
	at = at.UTC()
	switch {
	case t.Kind == schema.Date && (!ok || len(text) != len(time.DateOnly)):
		return nil, logical.Mismatch("a date such as 2026-01-31", value)
	case t.Kind == schema.Date:
		return lazyjson.AppendQuoted(dst, []byte(text)), nil
	case err != nil || !ok || at.Year() < 0 || at.Year() > 9999:
		return nil, logical.Mismatch("a timestamp such as 2026-01-31T08:00:00Z", value)
	}
	// AppendInstant writes a JSON string with nine digits after the seconds. The digits from cut to
	// end are those beyond the scale.
	dst = logical.AppendInstant(dst, at.Unix(), int32(at.Nanosecond()))
	end := len(dst) - len(`Z"`)
	cut := end - (9 - t.Scale)
	if strings.Trim(string(dst[cut:end]), "0") != "" {
		return nil, fmt.Errorf("%s has more than %d digits after the seconds; declare the field as timestamp(9)",
			logical.Show(value), t.Scale)
	}
	return append(dst[:cut], `Z"`...), nil
}
