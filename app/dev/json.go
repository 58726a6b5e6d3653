package dev

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"

	"github.com/weirstream/weir/internal/formats/rowfile"
	"github.com/weirstream/weir/internal/formats/textfile"
)

// splitJSON splits JSON Lines, pretty-printed values or one JSON array into records.
//
// document is true for a .json file and for a file of envelopes. If such a file is one array, each
// element becomes a record, and a damaged array is an error. In other files, the array must also
// span several lines to be unpacked, because a single line may be one record of JSON Lines. All
// other invalid JSON becomes a record, which the pipeline's on_error handles.
func (in *Input) splitJSON(text []byte, document bool) ([]piece, error) {
	rows := rowfile.NewJSON(text)
	rows.AnyValues, rows.KeepsArrays = true, true
	if content := bytes.Trim(text, whitespace); bytes.HasPrefix(content, []byte("[")) {
		switch length, err := valueLength(text); {
		case err != nil && document:
			return nil, in.errorf(textfile.LineAt(text, length), "the JSON array is invalid: %w", err)
		case err != nil, !isBlank(text[length:]): // the file has JSON Lines
		case document || bytes.Contains(content, []byte("\n")):
			rows.KeepsArrays = false
		default:
			in.warn(textfile.LineAt(text, length), "the only line is a JSON array and is read as one record; "+
				"to read its elements, name the file *.json or pipe it through jq")
		}
	}

	var pieces []piece
	for {
		switch row, err := rows.Next(); {
		case errors.Is(err, io.EOF):
			return pieces, nil
		case err != nil:
			return nil, in.errorf(rows.Line, "%w", err)
		case len(pieces) == maxRecords:
			return nil, in.errorf(rows.Line, "the file has more than %d records; use a sample of it", maxRecords)
		case rows.KeepsArrays:
			pieces = append(pieces, piece{rows.Line, rowfile.OneLine(row)})
		default:
			pieces = append(pieces, piece{rows.Line, compact(row)})
		}
	}
}

// valueLength returns the offset at which the first JSON value of text ends. With an error, it
// returns the offset of the invalid byte, or of the last byte if the value is incomplete.
func valueLength(text []byte) (int, error) {
	d := json.NewDecoder(bytes.NewReader(text))
	err := d.Decode(new(json.RawMessage))
	var syntax *json.SyntaxError
	switch {
	case err == nil:
		return int(d.InputOffset()), nil
	case errors.As(err, &syntax):
		return max(int(syntax.Offset)-1, 0), err
	}
	return max(len(bytes.TrimRight(text, whitespace))-1, 0), err
}

// compact removes the whitespace between JSON tokens. It returns invalid JSON unchanged.
func compact(text []byte) []byte {
	var b bytes.Buffer
	if json.Compact(&b, text) != nil {
		return text
	}
	return b.Bytes()
}
