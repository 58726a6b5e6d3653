package step

import (
	"fmt"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
)

// Validator rejects records whose value is not valid JSON, and removes a byte order mark.
type Validator struct {
	// Frame is the frame of the step's expressions, which reuse the scan that validates a record.
	Frame *expression.Frame
	// Objects and Tables are indexed by record.Record.Source. Objects is true for each source whose
	// values must be objects, because it declares fields.
	Objects []bool
	// Tables is true for each source in which the value null is a tombstone.
	Tables []bool
	// DroppedOnly limits validation to the records that the step does not pass on. The compiler
	// sets it if a later step parses the value anyway, and validates the other records in that
	// pass.
	DroppedOnly bool
}

// Validate checks the value of r, and may change it: it removes a byte order mark, and turns the
// value null of a table into a tombstone. A tombstone is valid. So is a partial result of
// pre-aggregation (record.PartialSide), whose value is not JSON. A nil Validator accepts every
// record.
func (v *Validator) Validate(r *record.Record) error {
	if v == nil || r.Side == record.PartialSide {
		return nil
	}
	if err := v.Frame.Scan(r); err != nil || r.Value == nil {
		return err
	}
	if r.Value[0] == '{' {
		return nil
	}
	if holdsFor(v.Tables, r) && string(lazyjson.Trim(r.Value)) == "null" {
		r.Value = nil
		return v.Frame.Scan(r)
	}
	if holdsFor(v.Objects, r) {
		if err := lazyjson.RequireObject(r.Value); err != nil {
			return fmt.Errorf("the source declares fields: %w", err)
		}
	}
	r.Value = lazyjson.TrimBOM(r.Value)
	return nil
}

// holdsFor returns the entry of bySource for the source of r. It returns false for a record without
// a source, such as the result of a timer.
func holdsFor(bySource []bool, r *record.Record) bool {
	return r.Source >= 0 && int(r.Source) < len(bySource) && bySource[r.Source]
}

// Around returns f with validation. It returns f itself for a nil Validator.
func (v *Validator) Around(f Func) Func {
	if v == nil {
		return f
	}
	if ahead, ok := f.(Ahead); ok {
		return &validatedAhead{validated{v, f}, ahead}
	}
	return &validated{v, f}
}

// validated is a Func that validates each record before next sees it. With DroppedOnly, it instead
// validates a record after next has dropped it.
type validated struct {
	validator *Validator
	next      Func
}

// Apply implements Func.
func (v *validated) Apply(b *record.Batch, r *record.Record) (bool, error) {
	if !v.validator.DroppedOnly {
		if err := v.validator.Validate(r); err != nil {
			return false, err
		}
		return v.next.Apply(b, r)
	}
	keep, err := v.next.Apply(b, r)
	if !keep && err == nil {
		err = v.validator.Validate(r)
		// After a scan, the next Load of the same pointer reuses its results. This Load uses that up,
		// so that another record at the same address cannot get them.
		v.validator.Frame.Load(r)
	}
	return keep, err
}

// validatedAhead is validated for a Func that also implements Ahead, which the wrapper must not
// hide.
type validatedAhead struct {
	validated
	ahead Ahead
}

// Ahead implements Ahead.
func (v *validatedAhead) Ahead(records []record.Record) int { return v.ahead.Ahead(records) }

// Keep passes every record on unchanged.
type Keep struct{}

// Apply implements Func.
func (Keep) Apply(*record.Batch, *record.Record) (bool, error) { return true, nil }
