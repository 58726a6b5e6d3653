package lazyjson

import "math"

// Span is the place of a member's value in its document. The zero Span is that of an absent member.
type Span struct {
	Start, End uint32
	Form       Form
}

// Form is what a scan has learned about a value.
type Form uint32

// The forms. Any value may have the form Unknown.
const (
	Unknown Form = iota
	// PlainString is a string of ASCII without escape sequences.
	PlainString
	// Digits is a positive whole number of any length, without fraction and exponent.
	Digits
)

// In returns the text of the value, or nil for an absent member.
func (s Span) In(document []byte) []byte {
	if s.End == 0 {
		return nil
	}
	return document[s.Start:s.End]
}

// Locate finds members of the JSON object data as Fields does, but returns their places in data.
func (f *Finder) Locate(data []byte, out []Span) error {
	// Forget what the attached Listers have found in the previous document.
	for _, l := range f.listers {
		if l != nil {
			l.object = nil
		}
	}
	if uint64(len(data)) > math.MaxUint32 {
		return &SyntaxError{Want: "a document of less than 4 GiB"}
	}
	if len(data) > 0 && data[0] == '{' {
		clear(out)
		if end := f.object(data, 0, out[:len(f.names)]); end > 0 && skipSpace(data, end) == len(data) {
			return nil
		}
	}

	// The fast path has failed: data is invalid, is no object, or starts with space or a byte order
	// mark. The plain scanner handles these cases, and gives the exact error.
	err := Fields(data, f.names, f.texts)
	clear(out)
	for i, text := range f.texts {
		// text is a view into data, so the difference of the capacities is its offset.
		if start := cap(data) - cap(text); text != nil {
			out[i] = Span{Start: uint32(start), End: uint32(start + len(text))}
		}
	}
	clear(f.texts)
	return err
}
