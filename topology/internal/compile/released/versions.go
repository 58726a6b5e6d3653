// Package released converts the stored plans of earlier versions, and the entries and in-flight
// records that belong to them. The table versions lists the conversions. Their code is in internal
// packages, so the rest of the compiler can reach it only through this one.
//
// Parse reads a stored plan of any version. Convert then gives that plan the steps that this binary
// would have compiled, so that any remaining difference from the new pipeline is an edit.
//
// The version is part of a pipeline's revision, so binaries with different versions never run
// subtasks of the same attempt.
//
// The package uses these terms; ../doc.go has more:
//   - A stored plan, or blueprint, is the description of a pipeline in a checkpoint.
//   - A release is a published version of Weir, named by its commit, such as d4beb77.
//   - An entry is one key and value in the stored state of a step. The form of a state is the
//     version of the layout of its entries.
//   - A top is the verb that keeps the first N rows of each key. A ranking is a SQL query that
//     becomes a top, such as one with ROW_NUMBER.
//   - A lookup is a join that adds the current row of a table to each record of a stream.
package released

import (
	"github.com/weirstream/weir/topology/internal/compile/released/internal/document"
	"github.com/weirstream/weir/topology/internal/compile/released/internal/panes"
	"github.com/weirstream/weir/topology/verb"
)

// version has the conversions from one plan version to the next.
type version struct {
	// document rewrites the JSON of a plan. It is nil if the next version only adds members.
	document func(plan document.Object) error
	// steps are the conversions that need the new pipeline, in their order. They run on plans of
	// all versions, and each recognizes the old steps by itself. A current plan can still have such
	// steps, if the job runs a pipeline file that an old EXPLAIN has written.
	steps []func(*Conversion)
	// entries has the conversions of stored state. The function document marks each operator that
	// needs one with a number in its JSON member state_form, and that number is the key here.
	entries map[int]func() verb.Comparison
	// keepsMillis is true if every job has cut its timestamps to milliseconds. Nothing can restore the
	// digits, so such a job continues with a graph that cuts them too.
	keepsMillis bool
}

// versions has an element for each plan version. Once a release has written plans of a version, the
// meaning of that version must not change.
//
// Some conversions of entries need an encoding that is private to an operator, so they are in that
// operator's package. The comments below name those files. Each element converts from its version
// to the next.
var versions = [...]version{
	// Releases 3763dbf, 049076b, 23b9540 and d4beb77. Their plans have no version, and describe the
	// operators only in prose.
	//
	//   - aggregate/former.go converts the running aggregates of forms 1 and 2.
	0: {
		document:    document.ToVersion1,
		steps:       []func(*Conversion){convertRankings, deriveStepsFromProse, addRepeatedCalls},
		entries:     map[int]func() verb.Comparison{panes.Unpacked: panes.Pack},
		keepsMillis: true,
	},

	// Release fd4853a. Its plans have typed steps.
	//
	//   - runtime/keyed/former_skew.go extends the TTL of rows that lack their time of arrival.
	//   - runtime/stage/owners.go drops the stored result of a row at its next change.
	//   - verbs/join/lanes.go reduces the eight copies of a lookup's table to one for each subtask.
	1: {},

	// Release 28af074. A record can have its Kafka timestamp beside its event time.
	//
	//   - runtime/stage/move.go only counts the changes of a row's foreign key, since these lack
	//     the hash that version 3 adds.
	2: {},

	// Release be179e9. When the foreign key of a row changes, the subtasks of the old and the new
	// key each report that move. Both reports now carry the same hash of the two keys.
	3: {},

	// Release 8cafa16. Several foreign-key joins of one table can form a star, which stores the
	// rows of that table only once. A deduplication with then_by queues its tombstones under a sort
	// key of their own (runtime/keyed/tombstones.go).
	//
	//   - migrate/rules/stored_rows_were_not_rejected.go refuses a table with NaN or an infinity.
	4: {},

	// Release 34b37b9. A DOUBLE in a record or an accumulator can be NaN or infinite. The tables of
	// sources and joins squeeze each row that they write (runtime/stage/squeezed.go).
	5: {},

	// The current version. docs/internals/formats.md lists what it adds.
	6: {},
}
