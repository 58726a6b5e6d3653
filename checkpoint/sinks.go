package checkpoint

import "github.com/weirstream/weir/record"

// Sinks has what an edit of the sinks must be checked against, and the stored plan does not tell. A
// savepoint does not store it, because topics and destinations do not go back with the state.
type Sinks struct {
	// Delivered has the last known cursor of each partition whose destination stores the cursors
	// itself. The destination has all records before it.
	Delivered []record.Position `json:"delivered,omitempty"`
	// KeyForms tells, by upsert topic, how its keys are written; see topology.KeyForms.
	KeyForms map[string]string `json:"key_forms,omitempty"`
	// Cuts has an entry for each table that gets whole checkpoints. It has a supplement of its own.
	Cuts []Cuts `json:"-"`
}
