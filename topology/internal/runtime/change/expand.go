package change

import (
	"strconv"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Expand wraps an operator that emits a list of results for each row, so that it works on the
// changes of a table. Each result is a row of its own with the key [key, position], where positions
// count from 1. A change is emitted only for the positions at which the results of the old row and
// the new row differ.
func Expand(errs Errors, build func(step.Reject) (verb.Operator, error)) (verb.Operator, error) {
	e := new(expanded)
	e.apply = e.changes
	return e, e.build(errs, build)
}

// expanded compares the lists that an operator makes of both rows of each change.
type expanded struct {
	lifted
	// was and is are the lists of results for the old and the new row. They and key are scratch
	// memory.
	was, is [][]byte
	key     []byte
}

// changes computes the lists for the old and the new row of r, and emits a change for each position
// at which they differ. A final change announces that its row can no longer change. Its two rows
// are equal, so only one list is computed, and each result in it gets a final change.
func (e *expanded) changes(b *record.Batch, r *record.Record) error {
	before, after, err := Rows(r.Value)
	if err != nil {
		return err
	}
	final := IsFinal(r.Value)
	if final {
		after = nil
	}

	if e.was, err = e.appendList(e.was[:0], b, r, before, true); err != nil {
		return err
	}
	if e.is, err = e.appendList(e.is[:0], b, r, after, false); err != nil {
		return err
	}
	e.key = append(AppendKey(append(e.key[:0], '['), r.Key), ',')
	prefix := len(e.key)
	for i := range max(len(e.was), len(e.is)) {
		was, is := rowAt(e.was, i), rowAt(e.is, i)
		if Same(was, is) {
			continue
		}
		e.key = append(strconv.AppendInt(e.key[:prefix], int64(i+1), 10), ']')
		next := *r
		next.Key, next.Group = append(b.Alloc(len(e.key))[:0], e.key...), record.NoGroup
		if final {
			next.Value = PackFinal(b, was)
		} else {
			next.Value = Pack(b, was, is)
		}
		e.out = append(e.out, next)
	}
	clear(e.was)
	clear(e.is)
	return nil
}

// appendList appends the values of the operator's results for one row of r. old is true for the old
// row.
func (e *expanded) appendList(dst [][]byte, b *record.Batch, r *record.Record, row []byte, old bool) ([][]byte, error) {
	if row == nil {
		return dst, nil
	}
	if _, err := e.row(b, r, row, old); err != nil {
		return nil, err
	}
	for i := range b.Records {
		dst = append(dst, b.Records[i].Value)
	}
	// e.one is the scratch slice in which e.row passes a row to the operator. The operator may have
	// kept that slice for its own use, so the next call uses the one that it has returned.
	e.one = b.Records
	return dst, nil
}

func rowAt(list [][]byte, i int) []byte {
	if i < len(list) {
		return list[i]
	}
	return nil
}
