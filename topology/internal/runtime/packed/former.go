package packed

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
)

// A ranking, such as SQL's ROW_NUMBER, keeps the first N rows of each key. The verb top computes
// it, and emits plain rows. Plans of version 0 have several steps instead, which wrap each row in
// JSON. A checkpoint can still have such values, in the state of later steps or in waiting records.
// This file unwraps them into plain rows.

// RowForm is a way in which the former steps of a ranking have wrapped a row.
type RowForm string

// The forms.
const (
	// InObject means that the stored value is a JSON object with the ranked row's columns.
	InObject RowForm = "object"
	// InList means that the stored value is a row of one column: a JSON list with just that object.
	InList RowForm = "list"
	// InVersion means that the stored value is a row of one column: a version (see VersionSize),
	// followed by that object.
	InVersion RowForm = "version"
	// InArrays means that the stored value is a row whose first columns each have their value in a
	// JSON array.
	InArrays RowForm = "arrays"
	// InAnyColumns means that the stored value is a result of a join that took columns from a wrapped
	// row. Those columns were stored with the type any, and only need their real types.
	InAnyColumns RowForm = "any"
)

// Carrier tells where the wrapped row lies in the value of a stored record, as when the value is a
// change with an old and a new row. It is empty if the value is the row itself.
type Carrier string

// The carriers.
const (
	// InChange means that the value is a change of a table, with an old and a new row.
	InChange Carrier = "change"
	// InRightSide means that the value is an input of a join, tagged with its side. Only the rows of
	// the right side need a conversion.
	InRightSide Carrier = "right side"
	// InUpdate means that the value is a stage.Update, which the steps of a foreign-key join exchange.
	InUpdate Carrier = "update"
)

// VersionSize is the length of the text before the object in a result of ROW_VERSION, the internal
// function with which those steps put a sortable version in front of a row.
const VersionSize = 33

// FormerRows describes stored values with wrapped rows, and how to convert them to the rows that a
// top with the option "output: rows" emits.
type FormerRows struct {
	Form RowForm `json:"form"`
	// From describes the stored values, and To the rows that they become.
	From keyed.Values `json:"from"`
	To   keyed.Values `json:"to"`
	// Arrays is the number of wrapped columns, for InArrays.
	Arrays  int     `json:"arrays,omitempty"`
	Carrier Carrier `json:"carrier,omitempty"`
	// Left describes the left side, for InRightSide.
	Left keyed.Values `json:"left,omitzero"`
}

// Converter returns the function that converts one row. It belongs to one goroutine.
func (f FormerRows) Converter() func(stored []byte) ([]byte, error) {
	if retyping, ok := keyed.NewReshaping(f.From, f.To); ok && f.Form == InAnyColumns {
		return retyping.Row
	}
	u := unwrapper{FormerRows: f, from: f.From.Writer().Schema(), objects: NewObjects(f.To.Writer().Schema())}
	return u.convert
}

// Inputs returns one conversion for each input of the step that gets the rows: two for InRightSide,
// and otherwise one. The conversions belong to one goroutine.
func (f FormerRows) Inputs() []*keyed.Reshaping {
	own := keyed.NewConversion(f.To, f.Converter())
	if f.Carrier != InRightSide {
		return []*keyed.Reshaping{own}
	}
	unchanged, _ := keyed.NewReshaping(f.Left, f.Left)
	return []*keyed.Reshaping{unchanged, own}
}

// Records returns the conversion of records without a Carrier, or with InChange.
func (f FormerRows) Records() keyed.Rewrite { return f.Inputs()[0].Records(f.Carrier == InChange) }

// unwrapper converts a stored value in two steps: to the JSON object that it wraps, and from that
// object to a row.
type unwrapper struct {
	FormerRows
	from       row.Schema
	objects    *Objects
	normalizer typed.Normalizer
}

func (u *unwrapper) convert(stored []byte) ([]byte, error) {
	object, err := u.object(stored)
	if err != nil {
		return nil, err
	}
	return u.objects.AppendRow(nil, object)
}

// object returns the row in a stored value as a JSON object, with the text that the steps after the
// former ranking would have seen.
func (u *unwrapper) object(stored []byte) ([]byte, error) {
	switch {
	case u.Form == InObject:
		return stored, nil
	case u.Form == InArrays:
		return u.withoutArrays(stored)
	// InVersion and InList, which remain, keep the object in the text of a single column.
	case len(u.from.Columns) != 1:
		return nil, errCorrupt
	}

	v, err := u.from.Get(stored, 0)
	switch text := v.Text(); {
	case err != nil:
		return nil, err
	case u.Form == InVersion && len(text) > VersionSize:
		return text[VersionSize:], nil
	case u.Form == InList && len(text) > len("[]"):
		return u.normalizer.Append(nil, text[1:len(text)-1])
	}
	return nil, errCorrupt
}

// withoutArrays returns a row of the form InArrays as a JSON object. The first u.Arrays columns
// lose the brackets around their values.
func (u *unwrapper) withoutArrays(stored []byte) ([]byte, error) {
	var members [][]byte
	for i, c := range u.from.Columns {
		v, err := u.from.Get(stored, i)
		if err != nil {
			return nil, err
		}
		text, err := v.AppendJSON(nil)
		if err != nil {
			return nil, err
		}

		if i < u.Arrays && v.Kind() == row.IsJSON && len(text) >= len("[]") {
			text = text[1 : len(text)-1]
		}
		members = append(members, slices.Concat(lazyjson.AppendQuoted(nil, []byte(c.Name)), []byte{':'}, text))
	}
	return slices.Concat([]byte{'{'}, bytes.Join(members, []byte{','}), []byte{'}'}), nil
}
