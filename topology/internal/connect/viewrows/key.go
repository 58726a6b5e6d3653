package viewrows

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/formats/csvscan"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
)

// A view needs a value for each column of its key, but the sink has written the key as one sequence
// of bytes: plain text, a binary number, CSV, JSON or a format with a schema. This file first turns
// those bytes into JSON, and then splits the JSON into the columns.

// key returns the value of each column of the key.
func (d *decoder) key(r *record.Record) ([]json.RawMessage, error) {
	whole, err := d.keyJSON(r)
	if err != nil {
		return nil, err
	}
	whole = bytes.Clone(whole)
	if d.Members == nil {
		return []json.RawMessage{d.onlyColumn(whole)}, nil
	}

	parts := d.split(whole)
	if len(parts) != len(d.Key) {
		return nil, fmt.Errorf("it lacks the columns %v", d.Members)
	}
	return parts, nil
}

// keyJSON returns the whole key of r as one JSON value.
func (d *decoder) keyJSON(r *record.Record) ([]byte, error) {
	switch {
	case r.Key == nil:
		return []byte(null), nil
	case d.keys != nil:
		return d.schemaKey(r)
	case d.Encoding.KeyFormat == csvtext.Name:
		return d.csvKey(r.Key)
	}
	return toJSON(r.Key, d.Encoding.KeyFormat, d.kindOfKey())
}

// kindOfKey returns the kind of a key that is one column, and viewdef.Any for a composed key.
func (d *decoder) kindOfKey() viewdef.Kind {
	if d.Members == nil {
		return d.Key[0].Kind
	}
	return viewdef.Any
}

// schemaKey decodes a key with a schema, and undoes two things that the sink may have done to fit
// that schema:
//
// The sink may have wrapped the key in a record of one field. So if the key has a single member,
// and that is not among d.Members, its value is the key.
//
// The sink writes a key of unknown type as a string. So a string is converted to the kind of the
// key's column: "7" becomes 7 unless the column holds text or timestamps.
func (d *decoder) schemaKey(r *record.Record) ([]byte, error) {
	key, err := d.keys.Decode(nil, r)
	if err != nil {
		return nil, err
	}

	var only []byte
	members := 0
	_ = lazyjson.Members(key, func(name, value []byte) error { // it fails for a key that is no object
		members++
		if !slices.Contains(d.Members, string(name)) {
			only = value
		}
		return nil
	})
	if members == 1 && only != nil {
		key = only
	}
	return ofString(key, d.kindOfKey()), nil
}

// csvKey returns a CSV key as JSON. If the key has a cell for each name in Cells, the result is an
// object. Otherwise a single cell is the whole key, and several cells stay one text.
func (d *decoder) csvKey(key []byte) ([]byte, error) {
	if !utf8.Valid(key) {
		return nil, errNotText
	}
	scanner := csvscan.Scanner{Text: key, Separator: ','}
	cells, err := scanner.Row(nil)
	switch {
	case err != nil:
		return nil, err
	case len(cells) == len(d.Cells):
	case len(cells) == 1:
		return ofCell(cells[0], d.kindOfKey()), nil
	default:
		return ofText(key, viewdef.Text), nil
	}

	object := []byte{'{'}
	for i, name := range d.Cells {
		kind := d.Key[slices.Index(d.Members, name)].Kind
		object = append(csvtext.AppendName(object, name), ofCell(cells[i], kind)...)
	}
	return append(object, '}'), nil
}

// ofCell returns the JSON value of a cell in a column of the given kind. An empty cell without
// quotes is null.
func ofCell(c csvscan.Cell, kind viewdef.Kind) []byte {
	if len(c.Text) == 0 && !c.Quoted {
		return []byte(null)
	}
	return ofText(c.Text, kind)
}

// onlyColumn returns the value of a key that is one column. If the column's kind is text, any JSON
// value but a string or null becomes a string. A key of unknown type has such a column, and so
// looks the same whichever format the sink writes: 7 is shown as "7".
func (d *decoder) onlyColumn(key []byte) []byte {
	if d.Key[0].Kind == viewdef.Text && key[0] != '"' && key[0] != 'n' {
		return ofText(key, viewdef.Text)
	}
	return key
}

// split returns the columns of a key that is valid JSON: the elements of a list, the members of an
// object that d.Members names, or else the key itself. A missing member shortens the result.
func (d *decoder) split(key []byte) (parts []json.RawMessage) {
	switch key[0] {
	case '[':
		_ = lazyjson.Elements(key, func(element []byte) error { // key is valid
			parts = append(parts, element)
			return nil
		})
	case '{':
		members := make([][]byte, len(d.Members))
		_ = lazyjson.Fields(key, d.Members, members) // key is valid
		for _, member := range members {
			if member != nil {
				parts = append(parts, member)
			}
		}
	default:
		parts = append(parts, key)
	}
	return parts
}
