package record

// Blob refers to a durable, immutable file of a checkpoint store. Its size and digest let a reader
// verify the content.
type Blob struct {
	// Name is the path within the store, with forward slashes.
	Name string `json:"name"`
	// Size is in bytes.
	Size int64 `json:"size"`
	// Digest is the digest of the content in hexadecimal.
	Digest string `json:"blake3"`
}

// StateHandle locates the keyed state of one operator in one subtask at one checkpoint, and
// describes how to restore it.
type StateHandle struct {
	// Subtask is the subtask that wrote it.
	Subtask int `json:"subtask"`
	// Operator is the name of the operator that the state belongs to.
	Operator string `json:"operator"`
	// Backend names the state backend that wrote the state. Format is the version of that backend's
	// storage format.
	Backend string `json:"backend"`
	Format  int    `json:"format"`
	// KeyGroups are the key groups that may hold entries here, ascending; a restore skips handles that share none.
	KeyGroups []KeyGroup `json:"key_groups,omitempty"`
	// Inline is the state itself where the back end keeps it in the manifest. With Pebble, it is
	// the newest changes, which follow those in the files.
	Inline []byte `json:"inline,omitempty"`
	Blobs  []Blob `json:"blobs,omitempty"`
	// Paths has, for each blob, the file name that the backend expects at restore.
	Paths []string `json:"paths,omitempty"`
	// Databases lists the key groups of each database if the state spans several, as it does after
	// rescaling.
	Databases [][]KeyGroup `json:"databases,omitempty"`
	// Backfilling is true for a table whose new readers still lack some of its stored rows (see
	// recomputation in the glossary). It is set only in the report with which a subtask acknowledges
	// a checkpoint. A manifest records the backfill in its blueprint, the stored job graph.
	Backfilling bool `json:"backfilling,omitempty"`
	// Omitted counts the bytes of changes that precede Inline, and that are left out because earlier
	// reports of the subtask have carried them. It is set only in such a report. statestore.Journal
	// puts those bytes back.
	Omitted int `json:"omitted,omitempty"`
}

// InFlight locates the in-flight records that one subtask has stored for one checkpoint.
type InFlight struct {
	// Subtask is the subtask that wrote them, or a greater number; see IsHeldBlock.
	Subtask int `json:"subtask"`
	// Format is the version of the layout of the file.
	Format int `json:"format"`
	// Subtasks is the number of subtasks of the job. Sources lists the job's sources, and
	// Record.Source in the file is an index into that list.
	Subtasks int      `json:"subtasks"`
	Sources  []string `json:"sources"`
	// Channels describes where the records were, indexed by the channel numbers in the file. It
	// covers the subtask's replay queues, its input channels and its channels to other instances.
	// The records of a replay queue precede those of the inputs.
	// A replay queue holds records that the subtask processes before any new input, such as restored
	// in-flight records.
	Channels []Channel `json:"channels"`
	Blob     Blob      `json:"blob"`
}

// IsHeldBlock reports whether the file has rows that an output holds beyond its memory. A subtask
// can have many such files. It numbers them by adding rising multiples of Subtasks to its own
// number. Their rows precede all other in-flight records for their topic.
func (f *InFlight) IsHeldBlock() bool { return f.Subtasks > 0 && f.Subtask >= f.Subtasks }

// Channel describes the in-flight records from one subtask to another.
type Channel struct {
	// Edge is the edge of the plan. It is "" for records that were in no channel, such as restored
	// ones.
	Edge string `json:"edge,omitempty"`
	From int    `json:"from"`
	To   int    `json:"to"`
	// Into names the operators and topics that are to receive the records.
	Into    []string `json:"into"`
	Records int      `json:"records"`
}
