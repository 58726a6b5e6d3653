package lookup

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/topology/row"
)

// This file turns the reply of an API into the rows of a key. Its errors quote nothing of the reply,
// which may repeat a secret of the request.

var (
	errNotJSON    = errors.New("the reply is not JSON in UTF-8; check the URL")
	errOtherShape = errors.New("the reply has another shape than expected; " +
		"set 'http.source.lookup.result-type' to 'single-value' for an object, or to 'array' for a list of objects " +
		"(api.result in a pipeline file)")
	errTooManyRows = errors.New("the reply has more than 100,000 rows; look it up by further columns")
)

// rowsOf returns the rows in the reply for a key. An empty body has none.
func (l *lookup) rowsOf(key dblookup.Key, body []byte) (rows []dblookup.Row, _ error) {
	objects, err := objectsOf(body, l.api.isArray)
	if err != nil && !l.api.lenient {
		return nil, err
	}
	if len(objects) > dblookup.MaxRows {
		return nil, errTooManyRows
	}

	for _, text := range objects {
		var members object
		if json.Unmarshal(text, &members) != nil && !l.api.lenient {
			return nil, errOtherShape
		}
		if members == nil {
			continue
		}
		if cells := l.cellsOf(members); l.completeKey(cells, key) {
			rows = append(rows, cells)
		}
	}
	return rows, nil
}

// objectsOf returns the compact JSON of each row in a reply.
func objectsOf(body []byte, isArray bool) (objects []json.RawMessage, _ error) {
	body = bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\ufeff")))
	if len(body) == 0 {
		return nil, nil
	}

	var compact bytes.Buffer
	switch {
	case !utf8.Valid(body), json.Compact(&compact, body) != nil:
		return nil, errNotJSON
	case !isArray:
		return []json.RawMessage{compact.Bytes()}, nil
	case json.Unmarshal(compact.Bytes(), &objects) != nil:
		return nil, errOtherShape
	}
	return objects, nil
}

// cellsOf returns the value of each column, and nil for null.
func (l *lookup) cellsOf(members object) dblookup.Row {
	cells := make(dblookup.Row, len(l.table.Columns))
	for i, f := range l.table.Columns {
		if cell := members[f.Name]; string(cell) != "null" && (!l.api.lenient || fits(cell, f.Type)) {
			cells[i] = cell
		}
	}
	return cells
}

func fits(cell []byte, t *schema.Type) bool {
	v, err := row.FromJSON(cell)
	_, ok := convert(v, t)
	return err == nil && ok
}

// completeKey gives a row the parts of the key that the request has sent and the reply omits. It
// reports whether the row then has that key. An API may ignore a parameter that it does not know, and
// return rows that the join must not get. For a string that it was sent, it may ignore the case.
func (l *lookup) completeKey(cells dblookup.Row, key dblookup.Key) bool {
	for n, f := range l.table.Key {
		i, isSent := l.found.Index(f.Name), l.api.sends(n)
		switch {
		case cells[i] == nil && isSent:
			cells[i] = l.partAsJSON(key, n)
		case !fits(cells[i], f.Type): // the record fails if it takes this row
		case !hasPart(cells[i], key[n], f.Type.Kind, isSent):
			return false
		}
	}
	return true
}

// hasPart reports whether a cell equals a part of a key.
func hasPart(cell, part []byte, kind schema.Kind, ignoresCase bool) bool {
	v, _ := row.FromJSON(cell) // the caller has checked it
	encoded, ok := appendKeyPart(nil, v, kind)
	if !ok {
		return false
	}
	text, _ := cutPart(encoded)
	return slices.Equal(text, part) || ignoresCase && kind == schema.String && bytes.EqualFold(text, part)
}
