package managed

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/userheader"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/verb"
)

// A function can send a result to a named branch instead of the operator's main output. This file
// checks the results of one event, and turns them into records.

// Outputs describes what an operator may emit.
type Outputs struct {
	// Branches are the declared branches.
	Branches []verb.Arg
	// Rows is nil if a result may have any key and value.
	Rows *RowType
}

// side returns the record.Record.Side that marks the records of a branch, and reports whether the
// branch is declared. The empty name is the main output, which has the side 0.
func (b Outputs) side(name string) (uint8, bool) {
	if name == "" {
		return 0, true
	}
	i := slices.IndexFunc(b.Branches, func(a verb.Arg) bool { return a.Text == name })
	return uint8(i + 1), i >= 0
}

// Check returns an error if the results of an invocation exceed a limit, name an unknown branch,
// have a reserved header, or are not the declared rows.
func (b Outputs) Check(results []invoke.Result) error {
	size := 0
	for i := range results {
		r := &results[i]
		if _, ok := b.side(r.To); !ok {
			return fmt.Errorf("a result goes to the branch %.80q, which the operator does not list in branches", r.To)
		}
		if err := b.Rows.check(r); err != nil {
			return err
		}
		size += len(r.Key) + len(r.Value)
		for _, h := range r.Headers {
			if err := userheader.CheckValue(h.Value); err != nil {
				return fmt.Errorf("header %.64q of a result: %w", h.Key, err)
			}
			size += len(h.Key) + len(h.Value)
		}
	}
	if len(results) > invoke.MaxResults || size > invoke.MaxResultBytes {
		return fmt.Errorf("the results of one event exceed the limit of %d records or %d bytes",
			invoke.MaxResults, invoke.MaxResultBytes)
	}
	return nil
}

// Emit emits a result that has passed Check. It is for an operator that has the option key. The due
// time of c becomes the event time of the result, so that the result of a late record is not late.
func (b Outputs) Emit(c *keyed.Call, cause *record.Record, result *invoke.Result) {
	r := b.Record(c.Batch, cause, result)
	r.Timestamp = c.Time
	c.EmitTo(r.Side, r)
}

// Record returns a result that has passed Check as a record in the memory of batch. cause is the
// record for which the function was invoked, and supplies all fields that the result does not set.
// A header of the result replaces the inherited headers of the same name.
func (b Outputs) Record(batch *record.Batch, cause *record.Record, result *invoke.Result) record.Record {
	r := *cause
	r.Side, _ = b.side(result.To)
	r.Value = nil
	if result.Value != nil {
		r.Value = format.Copy(batch, result.Value)
	}
	if result.Key != nil { // the key group of the cause does not apply to a new key
		r.Key, r.Group = format.Copy(batch, result.Key), record.NoGroup
	}
	if len(result.Headers) == 0 {
		return r
	}
	r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), func(h record.Header) bool {
		return slices.ContainsFunc(result.Headers, func(other record.Header) bool { return bytes.Equal(h.Key, other.Key) })
	})
	for _, h := range result.Headers {
		r.Headers = append(r.Headers, record.Header{Key: format.Copy(batch, h.Key), Value: format.Copy(batch, h.Value)})
	}
	return r
}
