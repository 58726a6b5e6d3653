package envelope

import "github.com/weirstream/weir/internal/formats/lazyjson"

// rowCopier is the fast path for rows and keys. It copies the text between the values that need a
// conversion, and lists the members of the result, so that its readers need no scan of their own.
type rowCopier struct {
	// lister lists a row when the record that contains it is scanned.
	lister *lazyjson.Lister
	// copied lists the last result.
	copied lazyjson.Listing
	// converters has the field of parent, or nil, for each name in copied.
	converters []*converter
	parent     *converter
}

// copy appends a row with converted values, and returns the members of the appended text, which are
// valid until the next record is scanned. c may be nil. It returns nil if the row is not listed, or
// has whitespace between its members, a placeholder, or a value that fails to convert.
func (r *rowCopier) copy(dst, row []byte, c *converter) ([]byte, *lazyjson.Listing) {
	listed := r.lister.Listed(row)
	if listed == nil || c != nil && c.kind != convertStruct {
		return nil, nil
	}
	r.adapt(listed, c)

	// row[:copied] has been appended, and has become longer by growth, which wraps if it is negative.
	var copied, growth, end uint32
	start := len(dst)
	for i, at := range listed.Values {
		value := row[at.Start:at.End]
		// Without whitespace, only a comma or brace, the quoted name and a colon precede the value.
		if int(at.Start-end) != len(listed.Names[i])+len(`,"":`) || IsPlaceholder(value) {
			return nil, nil
		}
		end = at.End
		place := lazyjson.Span{Start: at.Start + growth, End: at.End + growth, Form: at.Form}

		if inner := r.converters[i]; inner != nil {
			var err error
			dst, copied = append(dst, row[copied:at.Start]...), end
			if number := inner.plainNumber(value); number != nil {
				dst = append(dst, number...)
			} else if dst, err = inner.convert(dst, value); err != nil {
				return nil, nil
			}
			place.End, place.Form = uint32(len(dst)-start), lazyjson.Unknown
			growth = place.End - end
		}
		r.copied.Values[i] = place
	}
	if int(end) != len(row)-1 {
		return nil, nil
	}
	return append(dst, row[copied:]...), &r.copied
}

// adapt prepares r for a row with the listed members, whose converter is c.
func (r *rowCopier) adapt(listed *lazyjson.Listing, c *converter) {
	if r.copied.Layout == listed.Layout && r.parent == c {
		return
	}

	r.copied = lazyjson.Listing{
		Names: listed.Names, Values: append(r.copied.Values[:0], listed.Values...), Layout: listed.Layout,
	}
	r.parent, r.converters = c, r.converters[:0]
	for _, name := range listed.Names {
		r.converters = append(r.converters, c.field(string(name)))
	}
}
