package keyed

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/row"
)

// An edit can add, remove, rename or retype the columns of a stream while operators still store
// rows with the old columns. The restore then converts each stored row. This file matches the old
// columns with the new ones, and converts a single row.

// Reshaping gives stored rows the columns that their stream has now. It matches columns by name.
type Reshaping struct {
	// To describes the rows after the conversion.
	To Values
	// Added, Removed and Retyped name the columns that differ. An added column is null. A column
	// whose stored values are dropped because they cannot have its new type (see Edits.Unread) is
	// in both Added and Removed.
	Added, Removed, Retyped []string
	// Checked names those of Retyped whose new type cannot hold every value of the old one.
	Checked []string
	// Partial names those of Retyped in which a value that does not fit becomes null.
	Partial []string
	// Renamed names the columns that get the values of a stored column with another name.
	Renamed []string
	// Casts has explicit conversions for those columns of Retyped whose change the column types do
	// not show, such as another precision of a timestamp.
	Casts map[string]Cast

	// same is true if the stored rows need no conversion.
	same bool
	// sources[i] is the index of the old column that fills the new column i, or -1 if none does.
	sources []int
	// from and to are the old and the new columns. A column that stays of type any is a string in
	// both, so that its bytes are copied.
	from, to row.Schema
	// convert replaces the matching of columns, and is nil except after NewConversion.
	convert func(stored []byte) ([]byte, error)
}

// Cast converts the values of a column.
type Cast struct {
	// Apply converts one value. It is never called with null.
	Apply func(row.Value) (row.Value, error)
	// MayFail is true if Apply can return an error. The column is then listed in Reshaping.Checked.
	MayFail bool
}

// Edits has the facts about an edit that a comparison of the old and the new columns cannot find,
// such as a rename. Its maps and lists identify a column by its new name.
type Edits struct {
	// Renamed maps the new name of a column to the stored one. AppendObject does not apply it.
	Renamed map[string]string
	Casts   map[string]Cast
	// Unread names the columns that the pipeline does not read from the stored rows. Such a column
	// becomes null if its values cannot have the new type. For any other column, that makes the
	// conversion impossible.
	Unread []string
	// Lenient applies to a column of Unread whose new type holds only some of the old values. A value
	// that does not fit then becomes null, and does not fail the conversion.
	Lenient bool
}

// NewReshaping returns the conversion from the stored values to the current ones. It reports false
// if the formats differ, or if the values of a column cannot have its new type.
func NewReshaping(stored, now Values) (*Reshaping, bool) { return Edits{}.Reshaping(stored, now) }

// NewConversion returns the Reshaping that applies a function to each stored row.
func NewConversion(to Values, convert func(stored []byte) ([]byte, error)) *Reshaping {
	return &Reshaping{To: to, to: to.Writer().schema, convert: convert}
}

// Reshaping returns the conversion from the stored values to the current ones, with the renames and
// casts of e. It reports false if the formats differ, or if the values of a column cannot have its
// new type.
func (e Edits) Reshaping(stored, now Values) (*Reshaping, bool) {
	renames := slices.ContainsFunc(now.Columns, func(c [2]string) bool { return e.Renamed[c[0]] != "" })
	r := &Reshaping{To: now, Casts: e.Casts}
	r.same = !renames && len(e.Casts) == 0 && slices.Equal(stored.Columns, now.Columns)
	if r.same || stored.Format != now.Format {
		return r, stored.Format == now.Format
	}
	r.from, r.to = stored.Writer().schema, now.Writer().schema
	for i := range r.to.Columns {
		is := &r.to.Columns[i]
		source := r.from.Index(is.Name)
		former := r.from.Index(e.Renamed[is.Name])
		if former >= 0 {
			source = former
		}

		unread := slices.Contains(e.Unread, is.Name)
		// If the stored values cannot have the new type, a column of e.Unread loses them and counts
		// as added.
		if source >= 0 && !r.match(&r.from.Columns[source], is, unread && e.Lenient) {
			if !unread {
				return nil, false
			}
			source = -1
		}

		r.sources = append(r.sources, source)
		if source < 0 {
			r.Added = append(r.Added, is.Name)
		} else if former >= 0 {
			r.Renamed = append(r.Renamed, is.Name)
		}
	}
	for i, was := range r.from.Columns {
		if !slices.Contains(r.sources, i) {
			r.Removed = append(r.Removed, was.Name)
		}
	}
	return r, true
}

// StoredName returns the name that a column has in the stored rows.
func (r *Reshaping) StoredName(column string) string {
	if !slices.Contains(r.Renamed, column) {
		return column
	}
	return r.from.Columns[r.sources[r.to.Index(column)]].Name
}

// match notes how a column converts, and reports whether it does. A decimal never becomes a float
// or an int, because digits would be lost.
func (r *Reshaping) match(was, is *row.Column, lenient bool) bool {
	switch cast, isCast := r.Casts[is.Name]; {
	case cast.MayFail:
		r.Checked = append(r.Checked, is.Name)
	case isCast:
	case was.Type == is.Type:
		if is.Type == row.Any {
			was.Type, is.Type = row.String, row.String
		}
		return true
	// Every old value converts to the new type.
	case is.Type == row.Any, was.Type == row.Int && (is.Type == row.Float || is.Type == row.Decimal):
	// Only some old values convert, such as a string that holds a number.
	case was.Type == row.Any, is.Type == row.Decimal && (was.Type == row.Float || was.Type == row.String):
		if lenient {
			r.Partial = append(r.Partial, is.Name)
		} else {
			r.Checked = append(r.Checked, is.Name)
		}
	default:
		return false
	}
	r.Retyped = append(r.Retyped, is.Name)
	return true
}

// Lacks reports whether a converted row may have null in place of its value of a column.
func (r *Reshaping) Lacks(column string) bool {
	return slices.Contains(r.Added, column) || slices.Contains(r.Partial, column)
}

// Changes reports whether the stored values need the conversion.
func (r *Reshaping) Changes() bool { return !r.same }

// Row converts a row, and returns nil for nil. The result has the bytes that an operator would make
// of the same values, because tables compare rows by their bytes.
func (r *Reshaping) Row(stored []byte) (_ []byte, err error) {
	if r.same || stored == nil {
		return stored, nil
	}
	if r.convert != nil {
		return r.convert(stored)
	}
	values := make([]row.Value, len(r.sources))
	for i, source := range r.sources {
		if source < 0 {
			continue
		}
		if values[i], err = r.from.Get(stored, source); err != nil {
			return nil, err
		}
		column := r.to.Columns[i]
		if values[i], err = r.cast(column, values[i]); err != nil {
			return nil, fmt.Errorf("%s: %w", column.Name, err)
		}
	}
	return r.to.Append(nil, values)
}

// cast applies the Cast of a column to v. For a column of r.Partial, it returns null in place of a
// value that does not fit the new type.
func (r *Reshaping) cast(column row.Column, v row.Value) (row.Value, error) {
	if cast, ok := r.Casts[column.Name]; ok && v.Kind() != row.Null {
		return cast.Apply(v)
	}
	if slices.Contains(r.Partial, column.Name) && !fits(v, column.Type) {
		return row.Value{}, nil
	}
	return v, nil
}

func fits(v row.Value, t row.Type) bool {
	_, err := v.As(t)
	return err == nil
}

// Change converts both rows of a change of a table.
func (r *Reshaping) Change(stored []byte) ([]byte, error) { return change.EachRow(r.Row)(stored) }

// AppendObject converts a row that Values.AppendJSON has written.
func (r *Reshaping) AppendObject(dst, stored []byte) ([]byte, error) {
	members := make([][]byte, len(r.to.Columns))
	err := lazyjson.Members(stored, func(name, value []byte) error {
		if i := r.to.Index(string(name)); i >= 0 {
			members[i] = value
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	lead := byte('{')
	for i, c := range r.to.Columns {
		dst, lead = append(lazyjson.AppendQuoted(append(dst, lead), []byte(c.Name)), ':'), ','
		if dst, err = r.appendMember(dst, c, members[i]); err != nil {
			return nil, fmt.Errorf("%s: %w", c.Name, err)
		}
	}
	return append(dst, '}'), nil
}

// appendMember appends the converted JSON value of a column. text is the stored member, or nil if
// the object lacks it. c is in r.Removed if its stored values cannot have its new type, and is then
// null.
func (r *Reshaping) appendMember(dst []byte, c row.Column, text []byte) ([]byte, error) {
	switch {
	case text == nil, slices.Contains(r.Removed, c.Name):
		return append(dst, "null"...), nil
	case !slices.Contains(r.Retyped, c.Name):
		return append(dst, text...), nil
	}
	v, err := row.FromJSON(text)
	if err == nil {
		v, err = r.cast(c, v)
	}
	if err == nil {
		v, err = v.As(c.Type)
	}
	if err != nil {
		return nil, err
	}
	return v.AppendJSON(dst)
}
