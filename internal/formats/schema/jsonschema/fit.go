package jsonschema

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/report/clip"
)

// A source gives a column null for an absent property, and reads a time from a text with an offset or
// from an integer. A sink with the same columns must undo that. This file fits a value to its schema:
// it leaves out the nulls that the schema forbids, and spells each column as its property does.
// Throughout, column is the part of the table's columns that a value stands for, or nil.
//
// Fitting leaves a valid value as it is, with one exception. From draft 2019-09 on, the keyword format
// is not validated, but a time still gets the offset that its format asks for.

// A value with alternatives is validated against each, at every level. The bytes that are read again
// in that way are limited to minRereadBytes, plus rereadFactor times the size of the whole value.
const (
	minRereadBytes = 1 << 20
	rereadFactor   = 64
)

var jsonNull = []byte("null")

// fitter fits the values of one encoder.
type fitter struct {
	*message
	// places caches the results of placeOf, by all.key. It has at most maxObjects entries.
	places map[string]*place
	// rereads is the number of bytes that may still be validated for the current value.
	rereads int
	// dropsAllNulls also leaves out a null that its property allows, unless the property is required.
	// A keyword such as maxProperties or dependencies may forbid it.
	dropsAllNulls bool
}

// place describes the values that satisfy a list of schemas.
type place struct {
	variants  []variant
	takesNull bool
}

func (f *fitter) placeOf(schemas all) *place {
	key := schemas.key()
	if p := f.places[key]; p != nil {
		return p
	}
	if f.places == nil || len(f.places) >= maxObjects {
		f.places = map[string]*place{}
	}
	f.places[key] = &place{f.newWalker().variants(schemas), validate(schemas, jsonNull) == nil}
	return f.places[key]
}

// fitted appends the fitted form of value, which is valid and compact JSON.
func (f *fitter) fitted(dst, value []byte, dropsAllNulls bool) ([]byte, error) {
	f.rereads, f.dropsAllNulls = minRereadBytes+rereadFactor*len(value), dropsAllNulls
	return f.value(dst, value, all{f.selected}, f.view.Columns)
}

func (f *fitter) value(dst, value []byte, schemas all, column *schema.Type) ([]byte, error) {
	switch {
	case len(schemas) == 0:
	case value[0] == '{':
		return f.oneOf(dst, value, allowing(f.placeOf(schemas).variants, objects), column)
	case value[0] == '[':
		return f.oneOf(dst, value, allowing(f.placeOf(schemas).variants, arrays), column)
	case value[0] == '"' && column != nil:
		return f.text(dst, value, f.placeOf(schemas).variants, column)
	}
	return append(dst, value...), nil
}

// oneOf appends an object or an array in the form of a candidate. That is the first one that takes
// the value as it is, or else the first that takes it once it is fitted. Without any, the value stays
// as it is, and its validation tells why.
func (f *fitter) oneOf(dst, value []byte, candidates []variant, column *schema.Type) ([]byte, error) {
	if len(candidates) == 1 {
		return f.parts(dst, value, candidates[0], column)
	}
	if i := slices.IndexFunc(candidates, func(v variant) bool { return f.takes(v, value) }); i >= 0 {
		return f.parts(dst, value, candidates[i], column)
	}
	for _, v := range candidates {
		if f.rereads < 0 {
			break
		}
		f.rereads -= len(value)
		if out, err := f.parts(dst, value, v, column); err == nil && f.takes(v, out[len(dst):]) {
			return out, nil
		}
	}
	return append(dst, value...), nil
}

func (f *fitter) takes(v variant, value []byte) bool {
	f.rereads -= len(value)
	return f.rereads >= 0 && validate(all(v), value) == nil
}

// parts appends an object or an array with each part fitted to v.
func (f *fitter) parts(dst, value []byte, v variant, column *schema.Type) (_ []byte, err error) {
	dst = append(dst, value[0])
	if value[0] == '[' {
		items := v.items()
		err = lazyjson.Elements(value, func(element []byte) (err error) {
			dst, err = f.value(dst, element, items, partOf(column, ""))
			dst = append(dst, ',')
			return err
		})
		return logical.CloseWith(dst, ']'), err
	}

	start, isChanged := len(dst), false
	err = lazyjson.Members(value, func(name, member []byte) (err error) {
		schemas, allowed := v.property(string(name))
		if member[0] == 'n' && (!allowed || f.omitsNull(v, string(name), schemas)) {
			isChanged = true
			return nil
		}
		labelled := append(lazyjson.AppendQuoted(dst, name), ':')
		if dst, err = f.value(labelled, member, schemas, partOf(column, string(name))); err != nil {
			return fmt.Errorf("field %s: %w", clip.Middle(string(name), maxQuotedBytes), err)
		}
		isChanged = isChanged || !bytes.Equal(dst[len(labelled):], member)
		dst = append(dst, ',')
		return nil
	})
	switch {
	case err != nil:
		return nil, err
	case !isChanged: // the names keep their escapes
		return append(dst[:start], value[1:]...), nil
	}
	return logical.CloseWith(dst, '}'), nil
}

// partOf returns the column for the member of an object, or for the element of an array.
func partOf(column *schema.Type, name string) *schema.Type {
	if column == nil {
		return nil
	}
	return cmp.Or(column.Element, column.Field(name))
}

// omitsNull reports whether a null is left out of a member, which v allows with the given schemas. A
// member that v does not declare is the entry of a map, whose key would be lost.
func (f *fitter) omitsNull(v variant, name string, schemas all) bool {
	return v.declares(name) && (f.dropsAllNulls || !f.placeOf(schemas).takesNull) && !slices.Contains(v.required(), name)
}

// text appends the string value of a column as its property spells it.
func (f *fitter) text(dst, value []byte, variants []variant, column *schema.Type) ([]byte, error) {
	switch {
	case f.needsOffset(variants, column) && !bytes.HasSuffix(value, []byte(`Z"`)):
		return append(append(dst, bytes.Replace(value[:len(value)-1], []byte(" "), []byte("T"), 1)...), 'Z', '"'), nil
	case !f.isNumberFor(variants, column):
	case column.Kind != schema.String:
		count, err := countOf(value, column.Kind)
		return strconv.AppendInt(dst, count, 10), err
	default:
		// A text that is no number stays a string, which the validation then reports.
		if digits := value[1 : len(value)-1]; json.Valid(digits) && logical.IsNumber(digits) {
			return appendCompact(dst, digits, true)
		}
	}
	return append(dst, value...), nil
}

// needsOffset reports whether a column has timestamps without an offset, and its property takes a string
// only with one. They then count as UTC. A key gets an offset only if it is invalid without,
// because the bytes of a valid key must never change.
func (m *message) needsOffset(variants []variant, column *schema.Type) bool {
	if column.Kind != schema.LocalTimestamp {
		return false
	}
	texts := allowing(variants, strs)
	return len(texts) > 0 && !slices.ContainsFunc(texts, func(v variant) bool {
		return unquoted(m.texts.keyword(v, "format")) != "date-time" || m.view.IsKey && !v.checksFormat()
	})
}

// isNumberFor reports whether the values of a column are strings in JSON, and are written as numbers
// because their property takes no string. That is so for the digits in a STRING, and for a time whose
// property is an integer, unless its title tells of another unit than a source reads.
func (m *message) isNumberFor(variants []variant, column *schema.Type) bool {
	types := allowedBy(variants)
	switch {
	case m.view.Columns == nil, types&strs != 0, types&numbers == 0:
		return false
	case column.Kind == schema.String:
		return true
	}

	kind := column.Kind
	if kind == schema.LocalTimestamp {
		kind = schema.Timestamp
	}
	hasOtherUnit := func(v variant) bool {
		titled, scale := logical.ConnectTime(unquoted(m.texts.keyword(v, "title")))
		return titled != schema.Any && (titled != kind || scale > millisDigits)
	}
	isTime := kind == schema.Timestamp || kind == schema.Date || kind == schema.Time
	return isTime && types&integers != 0 && !slices.ContainsFunc(variants, hasOtherUnit)
}

const millisDigits = 3

// countOf returns the days of a date, and the milliseconds of any other time.
func countOf(value []byte, kind schema.Kind) (int64, error) {
	switch kind {
	case schema.Date:
		days, err := logical.ParseDate(value)
		return int64(days), err
	case schema.Time:
		return logical.ParseTime(value, millisDigits)
	case schema.Timestamp:
		return logical.ParseTimestamp(value, millisDigits)
	}
	return logical.ParseLocalTimestamp(value, millisDigits)
}

// AddsOffsets reports whether an encoder of m, which may be of any format, gives an offset to a time
// that would be valid without one.
func AddsOffsets(m schema.Message) bool {
	own, ok := m.(*message)
	return ok && own.addsOffsets(own.newWalker(), all{own.selected}, own.view.Columns)
}

func (m *message) addsOffsets(w *walker, schemas all, column *schema.Type) bool {
	if column == nil || len(schemas) == 0 || w.exhausted() {
		return false
	}
	variants := w.variants(schemas)
	if m.needsOffset(variants, column) {
		return slices.ContainsFunc(allowing(variants, strs), func(v variant) bool { return !v.checksFormat() })
	}
	return slices.ContainsFunc(variants, func(v variant) bool {
		inMember := func(name string) bool {
			inner, _ := v.property(name)
			return m.addsOffsets(w, inner, partOf(column, name))
		}
		inField := func(f schema.Field) bool { return inMember(f.Name) }
		return slices.ContainsFunc(column.Fields, inField) || column.Element != nil &&
			(m.addsOffsets(w, v.items(), column.Element) || m.addsOffsets(w, v.additional(), column.Element) ||
				slices.ContainsFunc(w.names(v), inMember))
	})
}
