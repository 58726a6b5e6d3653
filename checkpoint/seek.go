package checkpoint

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/record"
)

// Seek records that a job has applied a value of --seek, which skips one record or moves a source to
// other offsets. The Seek is committed together with the new positions, and all later checkpoints
// keep it. That is why a request applies only once, even if the flag stays.
type Seek struct {
	// Request is the value in its canonical form.
	Request string    `json:"request"`
	Applied time.Time `json:"applied"`
	// Record is the position of a skipped record. It is zero if the request has moved the source.
	Record record.Position `json:"record,omitzero"`
	// IfFailing is true if the job had already read past that record, and the request was not
	// forced. A replay then drops the record only at a step that fails on it.
	IfFailing bool `json:"if_failing,omitempty"`
	// Skipped and Repeated count the offsets by which partitions have moved forward and back.
	Skipped  int64 `json:"skipped,omitempty"`
	Repeated int64 `json:"repeated,omitempty"`
	// Replaced counts the partitions for which the job had no offset in the topic that the source
	// reads after the request, as when that topic was recreated.
	Replaced int `json:"replaced,omitempty"`
	// Loss is true if Request stands for a value of --accept-loss. After such a loss the offsets of a
	// source may have gone back, which a job must know for as long as it stores older ones.
	Loss bool `json:"loss,omitempty"`
}

// Moves reports whether the request has set the positions of its source.
func (s Seek) Moves() bool { return !s.Loss && s.Record == record.Position{} }

// SeeksIn returns the seeks in Manifest.Plan or Savepoint.Plan. They are stored in the plan so that
// the job can be rolled back to a binary that knows no seeks. That binary must decode the last
// manifest, and would refuse a new member there, but it need not decode that manifest's plan.
func SeeksIn(plan []byte) ([]Seek, error) {
	var stored struct {
		Seeks []Seek `json:"seeks"`
	}
	err := json.Unmarshal(plan, &stored)
	if errors.As(err, new(*json.SyntaxError)) {
		return nil, nil // topology.ParseBlueprint reports such a plan
	}
	if err != nil {
		return nil, fmt.Errorf("the seeks in the stored plan: %w: %w", err, ErrVersion)
	}
	return stored.Seeks, nil
}
