package dev

import (
	"bytes"
	"encoding/json"
	"errors"

	"github.com/weirstream/weir/internal/formats/textfile"
)

// splitJSON splits JSON Lines, pretty-printed values or one JSON array into records.
//
// document is true for a .json file and for a file of envelopes. If such a file is one array, each
// element becomes a record, and a damaged array is an error. In other files, the array must also
// span several lines to be unpacked, because a single line may be one record of JSON Lines. All
// other invalid JSON becomes a record, which the pipeline's on_error handles.
func (in *Input) splitJSON(text []byte, document bool) ([]piece, error) {
	text = withoutFence(text)
	content := bytes.Trim(text, whitespace)
	if !bytes.HasPrefix(content, []byte("[")) {
		return splitValues(text), nil
	}
	first, _, multiline := bytes.Cut(content, []byte("\n"))
	length, err := valueLength(text)
	switch {
	case err != nil && document:
		return nil, in.errorf(textfile.LineAt(text, length), "the JSON array is invalid: %w", err)
	case err != nil, !isBlank(text[length:]):
		return splitValues(text), nil //nolint:nilerr // invalid JSON Lines go to the pipeline as records
	case document || multiline:
		return in.splitArray(text)
	}
	line := textfile.LineAt(text, length)
	in.warn(line, "the only line is a JSON array and is read as one record; to read its elements, "+
		"name the file *.json or pipe it through jq")
	return []piece{{line, first}}, nil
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

// splitArray returns the elements of a valid JSON array.
func (in *Input) splitArray(text []byte) ([]piece, error) {
	d := json.NewDecoder(bytes.NewReader(text))
	_, err := d.Token() // the opening bracket
	var pieces []piece
	line, counted := 1, 0
	for err == nil && d.More() {
		if len(pieces) == maxRecords {
			return nil, in.errorf(line, "the array has more than %d elements; use a sample of it", maxRecords)
		}
		var element json.RawMessage
		err = d.Decode(&element)
		start := int(d.InputOffset()) - len(element)
		line, counted = line+bytes.Count(text[counted:start], []byte("\n")), start
		pieces = append(pieces, piece{line, compact(element)})
	}
	return pieces, err
}

// splitValues returns one piece per line, except that it joins the lines of a pretty-printed object
// or array. A valid value ends where the JSON parser says. For a damaged one, the indentation
// decides, so that it becomes one invalid record instead of many.
func splitValues(text []byte) []piece {
	var pieces []piece
	// scanned is the offset up to which the JSON parser has read. On a damaged value it may read
	// many lines ahead. It is not run again on those lines, or the time would be quadratic.
	scanned := 0
	for at, line := 0, 1; at < len(text); {
		rest := text[at:]
		record := firstLine(rest)
		if opensValue(record) {
			record = indentedBlock(rest)
			if at >= scanned {
				length, err := valueLength(rest)
				if tail := firstLine(rest[length:]); err == nil && isBlank(tail) {
					record = rest[:length+len(tail)]
				}
				scanned = at + length
			}
		}
		at += len(record) + 1
		breaks := bytes.Count(record, []byte("\n"))
		if breaks > 0 {
			record = compact(record)
		}
		if !isBlank(record) {
			pieces = append(pieces, piece{line, record})
		}
		line += breaks + 1
	}
	return pieces
}

func firstLine(text []byte) []byte {
	line, _, _ := bytes.Cut(text, []byte("\n"))
	return line
}

// opensValue reports whether line starts an object or array without being a complete value.
func opensValue(line []byte) bool {
	line = bytes.TrimLeft(line, whitespace)
	return len(line) > 0 && (line[0] == '{' || line[0] == '[') && !json.Valid(line)
}

// indentedBlock returns a pretty-printed value that may be damaged: the first line of text, the
// lines that are indented further, and the line with the closing bracket. Without that layout it
// returns the first line.
func indentedBlock(text []byte) []byte {
	indent := func(line []byte) int { return len(line) - len(bytes.TrimLeft(line, " \t")) }
	first := firstLine(text)
	// A pretty-printer puts the opening bracket on a line of its own.
	if len(bytes.Trim(first, whitespace)) > 1 {
		return first
	}
	end := len(first)
	for end < len(text) {
		line := firstLine(text[end+1:])
		if isBlank(line) {
			break
		}
		if indent(line) <= indent(first) {
			if c := line[indent(line)]; c == '}' || c == ']' {
				end += 1 + len(line)
			}
			break
		}
		end += 1 + len(line)
	}
	return text[:end]
}

// compact removes the whitespace between JSON tokens. It returns invalid JSON unchanged.
func compact(text []byte) []byte {
	var b bytes.Buffer
	if json.Compact(&b, text) != nil {
		return text
	}
	return b.Bytes()
}
