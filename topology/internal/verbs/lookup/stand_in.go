package lookup

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/row"
)

// A test of a pipeline should not need a database. The option lookup.stand_in gives the rows of the
// table as lines of JSON, and this file answers the lookups from them.

// standIn has the rows of the table, by their encoded keys. It implements finder.
type standIn map[string][]dblookup.Row

// object is one row as it is written.
type object map[string]json.RawMessage

// cell returns the JSON value of a column. If no member has the exact name, it tries the name as
// PostgreSQL folds an unquoted one. An absent member gives nil, which counts as null.
func (o object) cell(name string) []byte {
	if text, ok := o[name]; ok {
		return text
	}
	return o[postgres.Fold(name)]
}

// newStandIn parses text, which has one JSON object for each row.
func newStandIn(table *dblookup.Options, text string) (standIn, error) {
	s := standIn{}
	lines := json.NewDecoder(strings.NewReader(text))
	for n := 1; lines.More(); n++ {
		var members object
		if lines.Decode(&members) != nil {
			return nil, fmt.Errorf("row %d is not a JSON object", n)
		}
		if err := s.add(table, members); err != nil {
			return nil, fmt.Errorf("row %d: %w", n, err)
		}
	}
	return s, nil
}

// add stores a row under its key. It leaves out a row with null in its key, because null equals
// nothing, so no lookup could find that row.
func (s standIn) add(table *dblookup.Options, members object) error {
	var key []byte
	for _, f := range table.Key {
		v, err := row.FromJSON(members.cell(f.Name))
		if err != nil || v.IsNull() {
			return err
		}

		var ok bool
		if key, ok = appendKeyPart(key, v, f.Type.Kind); !ok {
			return fmt.Errorf("the column %s cannot be read as %s", f.Name, schemas.DeclaredName(f.Type))
		}
	}

	var cells dblookup.Row
	for _, f := range table.Columns {
		cells = append(cells, members.cell(f.Name))
	}
	s[string(key)] = append(s[string(key)], cells)
	return nil
}

// Find implements finder.
func (s standIn) Find(_ context.Context, keys []dblookup.Key) (results []dblookup.Result, _ error) {
	for _, key := range keys {
		var encoded []byte
		for _, part := range key {
			encoded = appendPart(encoded, part)
		}
		results = append(results, dblookup.Result{Rows: slices.Clone(s[string(encoded)])})
	}
	return results, nil
}

// Close implements finder.
func (standIn) Close() {}
