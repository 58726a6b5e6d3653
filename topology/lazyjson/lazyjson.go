// Package lazyjson reads single members of a JSON object straight from its bytes, without building
// a tree. The whole text is validated in the same pass (RFC 8259, in UTF-8), so an invalid document
// is found whichever members are asked for.
//
// It is the public name of the scanner that Weir's own formats and verbs use.
package lazyjson

import "github.com/weirstream/weir/internal/formats/lazyjson"

// Finder finds members in a stream of JSON objects that mostly have the same members in the same
// order. Its method Fields(data, out) has the results and the errors of the function Fields. A
// Finder belongs to one goroutine.
type Finder = lazyjson.Finder

// SyntaxError tells where a text stops being JSON. Offset is the byte at which the fault lies, from
// 0, and Want says what could stand there.
type SyntaxError = lazyjson.SyntaxError

// NewFinder returns a Finder of the members with the given names.
func NewFinder(names []string) *Finder {
	return lazyjson.NewFinder(names)
}

// Fields finds members of the JSON object data: out[i] becomes the text of the member called
// names[i], as a view into data, or nil if there is none. The last of duplicate members wins, as in
// encoding/json. A text that is JSON but not an object has no members. A leading byte order mark is
// skipped.
func Fields(data []byte, names []string, out [][]byte) error {
	return lazyjson.Fields(data, names, out)
}

// Members calls f with the unquoted name and the text of each member of the JSON object data, in
// order, until f returns an error. The name is valid during the call.
func Members(data []byte, f func(name, value []byte) error) error {
	return lazyjson.Members(data, f)
}

// Elements calls f with the text of each element of the JSON array data, in order, until f returns
// an error.
func Elements(data []byte, f func(element []byte) error) error {
	return lazyjson.Elements(data, f)
}

// Value validates data and returns it without byte order mark and surrounding space.
func Value(data []byte) ([]byte, error) {
	return lazyjson.Value(data)
}

// Skip validates the value that starts at data[at], and returns the index of the byte after it.
func Skip(data []byte, at int) (end int, err error) {
	return lazyjson.Skip(data, at)
}

// RequireObject fails unless the valid document data is an object.
func RequireObject(data []byte) error {
	return lazyjson.RequireObject(data)
}

// Trim returns the value of a valid document, without byte order mark and surrounding space.
func Trim(data []byte) []byte {
	return lazyjson.Trim(data)
}

// TrimBOM returns data without a leading UTF-8 byte order mark.
func TrimBOM(data []byte) []byte {
	return lazyjson.TrimBOM(data)
}

// Unquote appends the characters of the JSON string quoted, which includes its quotes, to dst.
func Unquote(dst, quoted []byte) ([]byte, error) {
	return lazyjson.Unquote(dst, quoted)
}

// AppendQuoted appends text as a JSON string. Bytes that are not UTF-8 become the replacement
// character, as in encoding/json; nothing else is escaped that need not be.
func AppendQuoted(dst, text []byte) []byte {
	return lazyjson.AppendQuoted(dst, text)
}

// IsPlain reports whether text is ASCII that needs no escape sequence in a JSON string.
func IsPlain(text []byte) bool {
	return lazyjson.IsPlain(text)
}
