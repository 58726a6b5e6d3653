package managed

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/invoke"
)

// RowType checks that the results of a function are rows with the declared columns. It is safe for
// concurrent use.
type RowType struct {
	columns map[string]*sqleval.Repairer
	names   []string
}

// NewRowType returns the check for the members of t, which is a ROW.
func NewRowType(t types.Type) *RowType {
	r := &RowType{columns: map[string]*sqleval.Repairer{}}
	for _, m := range t.Members() {
		r.columns[m.Name], r.names = sqleval.NewRepairer(m.Type), append(r.names, m.Name)
	}
	return r
}

var (
	errNoRow  = errors.New("a result is no row, expected an object with a field for each column")
	errOwnKey = errors.New("a result has a key of its own; remove it, because a row belongs to the key of its event")
)

// check returns an error unless a result is a row. r may be nil, and then accepts any result.
func (r *RowType) check(result *invoke.Result) error {
	if r == nil {
		return nil
	}

	value := bytes.TrimSpace(result.Value)
	switch {
	case result.Key != nil:
		return errOwnKey
	case len(value) == 0 || value[0] != '{':
		return errNoRow
	}
	return lazyjson.Members(value, r.checkField)
}

// checkField ignores a field that is no column. But a name in another case, such as that of a Go
// field without a tag, is meant to be the column, which would then be null in every row.
func (r *RowType) checkField(name, value []byte) error {
	if column := r.columns[string(name)]; column != nil {
		if _, misfit := column.Repair(value); misfit != nil {
			return fmt.Errorf("the field %s of a result does not fit its type: %w", name, misfit)
		}
		return nil
	}
	for _, known := range r.names {
		if strings.EqualFold(known, string(name)) {
			return fmt.Errorf("a result has the field %s, expected the spelling %s", name, known)
		}
	}
	return nil
}
