package pglookup

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"regexp"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/remote/dblookup"
)

// One query looks up many keys. It has a parameter for each part of the key, which is an array with
// that part of every key. This file writes those arrays in PostgreSQL's text format.

// parameter describes one array parameter of a query. The array has key[index] for each
// dblookup.Key of the batch, as the PostgreSQL type typeName.
type parameter struct {
	index    int
	typeName string
}

// input has the text of one key for each parameter, and nil for NULL.
type input struct {
	// position is the index of the key in the call of Find.
	position int
	texts    [][]byte
}

// textsOf returns the text of key for each parameter of s. It reports false if key lacks a part, or
// has one that its parameter cannot hold.
func (s *statement) textsOf(key dblookup.Key) (texts [][]byte, ok bool) {
	texts = make([][]byte, len(s.parameters))
	for i, p := range s.parameters {
		if p.index >= len(key) {
			return nil, false
		}
		if texts[i], ok = inputText(key[p.index], p.typeName); !ok {
			return nil, false
		}
	}
	return texts, true
}

var uuidText = regexp.MustCompile(`^\{?([[:xdigit:]]{4}-?){8}\}?$`)

// inputText returns a part as the server reads it. It reports false if it can tell that the part is
// invalid for the type, as a malformed UUID is. One invalid part fails the whole query, and the
// batch must then be bisected to find it. This check saves that work in the common cases.
func inputText(part []byte, typeName string) (text []byte, ok bool) {
	switch {
	case part == nil:
		return nil, true
	case typeName == "uuid":
		return part, uuidText.Match(part)
	case typeName == "bigint" && bytes.IndexByte(part, '.') >= 0:
		return nil, false
	case typeName == "bytea":
		decoded, err := base64.StdEncoding.AppendDecode(nil, part)
		return fmt.Appendf(nil, `\x%x`, decoded), err == nil
	}
	return part, utf8.Valid(part) && bytes.IndexByte(part, 0) < 0
}

// arrays returns the value of each parameter in text form.
func (s *statement) arrays(inputs []input) (arrays [][]byte) {
	for i := range s.parameters {
		array := []byte{'{'}
		for _, in := range inputs {
			array = append(appendElement(array, in.texts[i]), ',')
		}
		arrays = append(arrays, append(bytes.TrimSuffix(array, []byte(",")), '}'))
	}
	return arrays
}

func appendElement(dst, text []byte) []byte {
	if text == nil {
		return append(dst, "NULL"...)
	}

	dst = append(dst, '"')
	for _, c := range text {
		if c == '"' || c == '\\' {
			dst = append(dst, '\\')
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}
