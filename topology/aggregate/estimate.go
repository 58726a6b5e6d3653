package aggregate

import (
	"bytes"
	"errors"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// estimates describes the table with the estimated watermark of each key group, as record.AppendTime
// writes it. It is empty for an input with event time.
var estimates = verb.TableSpec{Name: "estimate", Keys: verb.GroupKey, Merge: laterEstimate, Unchecked: true}

var errCorruptEstimate = errors.New("the estimated watermark in the state is corrupt")

func laterEstimate(a, b []byte) []byte {
	if bytes.Compare(a, b) < 0 {
		return b
	}
	return a
}

// estimate is the greatest estimated watermark that an operator has had, also before a restart. It
// dates the records that are far behind, so their keys would look expired if it started again.
type estimate struct {
	table       verb.Table
	groups      []record.KeyGroup
	time, saved int64
}

func openEstimate(ctx *verb.Context, groups []record.KeyGroup) (*estimate, error) {
	table, err := ctx.Table(estimates.Name)
	if err != nil {
		return nil, err
	}

	e := &estimate{table: table, groups: groups}
	for _, group := range groups {
		stored, found, err := table.Get(group, nil)
		switch {
		case err != nil:
			return nil, err
		case !found:
		case len(stored) != stampSize:
			return nil, errCorruptEstimate
		default:
			e.raise(record.ReadTime(stored))
		}
	}

	e.saved = e.time
	return e, nil
}

func (e *estimate) raise(to int64) { e.time = max(e.time, to) }

// save stores the time if it has advanced.
func (e *estimate) save() error {
	if e.time == e.saved {
		return nil
	}

	value := record.AppendTime(nil, e.time)
	for _, group := range e.groups {
		if err := e.table.Put(group, nil, value); err != nil {
			return err
		}
	}
	e.saved = e.time
	return nil
}
