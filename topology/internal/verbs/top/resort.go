package top

import (
	"bytes"
	"errors"

	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
)

// The verbs that sort records by then_by store a sort key with each buffered record. If an edit
// changes the first entry of then_by, the restore rewrites the stored keys with this conversion.

var errSortKey = errors.New("the sort key of a buffered record is corrupt")

// Resorter is embedded in the state of each verb that uses SortKey.OfRecords. Package verbstate
// looks for its method Resort when it compares an edited pipeline with the stored one, and accepts
// such an edit only if the method exists.
type Resorter struct{}

// Resort returns the conversion of stored sort keys for an edit that adds, removes or changes the
// first entry of a SortKey. That entry must be an ascending string. had is true if the stored keys
// start with such an entry, which is then removed. column names the column whose value is put
// first, or is "" for none.
func (Resorter) Resort(had bool, schema row.Schema, column string) keyed.Resort {
	return func(dst, stored, value []byte) (_ []byte, err error) {
		if value == nil { // a tombstone has no fields, and so no such entry
			return append(dst, stored...), nil
		}
		if had {
			if stored, err = skipText(stored); err != nil {
				return nil, err
			}
		}
		if column == "" {
			return append(dst, stored...), nil
		}

		v, err := schema.Get(value, schema.Index(column))
		if err != nil {
			return nil, err
		}
		dst, err = appendTerm(dst, v, false)
		return append(dst, stored...), err
	}
}

// skipText returns what follows the first term of a key, which is null or an ascending string.
func skipText(key []byte) ([]byte, error) {
	if rest, isNull := bytes.CutPrefix(key, []byte{nullTerm}); isNull {
		return rest, nil
	}
	first, rest, ends := bytes.Cut(key, btree.AppendTerminated(nil, nil))
	if !ends || !bytes.HasPrefix(first, []byte{stringTerm}) {
		return nil, errSortKey
	}
	return rest, nil
}
