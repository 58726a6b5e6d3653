package verb

import "github.com/weirstream/weir/topology/internal/runtime/pace"

// Traits tell how an operator treats records. Weir uses them to judge whether a dead letter can be
// redriven, to give records IDs, and to warn. The zero value makes Weir assume the worst. Weir
// cannot verify a trait, and a wrong one can make a redrive count a record twice.
type Traits struct {
	// Results tells how the results relate to the input records.
	Results Results
	// Idempotent declares that a record which arrives a second time has no further effect on state or
	// on a service.
	Idempotent bool
	// OnlyReads declares that the requests of the operator change nothing in its service.
	OnlyReads bool
	// RejectsCleanly declares that a record which goes to on_error has had no result and no effect.
	RejectsCleanly bool
	// PassesRecords declares that each result has the key, the value and the headers of its record. It
	// requires [Compiled.PassesValues].
	PassesRecords bool
	// DropsRepeats declares that a record which has passed has no result the second time.
	DropsRepeats bool
	// Filters declares that the operator drops the records that fail a condition. A condition on
	// the value, such as price > 100, drops tombstones too. Weir takes that as intended, and
	// expects no tombstones at the sinks downstream.
	Filters bool
	// OpaqueValues declares that the operator reads values only through its expressions. Unlike
	// with [Compiled.OnlyExpressions], it may store or copy them whole.
	OpaqueValues bool
	// LatestWins is for the built-in verbs that give a table a new key, and keep the latest of the
	// rows that share a key. Their results depend on the order of the changes. So Weir attaches a
	// time to each row, and leaves out the optimizations that would delay, merge or reorder changes.
	LatestWins bool
	// UniqueKey is for a verb with LatestWins. It declares that no two rows of the input table get
	// the same key. The order between rows then does not matter, which permits those optimizations.
	UniqueKey bool
	// StoresResults is for a verb with MakesTable that computes a result for each new row of a
	// table, under the same key. When the row changes, the stored result is retracted, and the old
	// row is not evaluated again. The verb's expressions may therefore read the timestamp of a
	// change.
	StoresResults bool
	// FunctionErrors is for the built-in verbs that run the functions of a script. The operator's
	// on_error covers only the errors of its function. Its other errors, and those downstream, keep
	// the policy of its input.
	FunctionErrors bool
	// Ranked is for the built-in verb top.
	Ranked Ranked
	// Pace is for the built-in verbs with state. It tells what the verb needs to keep the order of
	// time for a TTL; see package pace.
	Pace pace.Needs
	// Nondeterminism is set if the results can differ between two runs on the same input.
	Nondeterminism *Nondeterminism
	// Label names the kind of operator on the web page, such as top-N. The default is the verb's name.
	Label string
}

// Ranked describes the results of a top with output: rows.
type Ranked struct {
	// Rows declares that each result is a row of the input. Numbered declares that a key can have
	// several results, so the key of each result also has a number.
	Rows, Numbered bool
	// ByPosition declares that this number changes when the row moves in its list. A move is then
	// a deletion and an insertion, and Weir may hold the deletion back; see [Context.MarksMoves].
	ByPosition bool
	// CanLend declares that the table of the results need not store its rows, because the state of
	// top has them. The operator then supports [Context.OldRows], and a restore can read the rows
	// from its state.
	CanLend bool
	// Latest declares that each record replaces the row of its key. Each result then stands for
	// exactly one record, so a lookup downstream can still get [Context.EachChange].
	Latest bool
	// OnlyRekeys declares that each row of a table passes unchanged, unless another has the same key.
	// The optimizer may then look through the top, or let it store no rows (the rule own_key).
	OnlyRekeys bool
}

// Results tells how the results of an operator relate to its input records.
type Results uint8

// The relations.
const (
	// AnyResults promises nothing.
	AnyResults Results = iota
	// OneAtMost means that a record has one result or none, as with filter and map. The result keeps the
	// record's topic, partition and offset. It requires one input.
	OneAtMost
	// Elements means that a record has a list of results, as with flat_map. They keep the record's
	// topic, partition and offset, and a replay gives the same list. It requires NoTables and no State.
	Elements
	// RunningRows means that each result is the updated summary of all records of a key.
	RunningRows
	// ProvisionalRows means that each result is the updated summary of the records of a key in one
	// window.
	ProvisionalRows
	// FinalRows means that each key has one summary for each window.
	FinalRows
	// Rankings means that the results list the best records of a key.
	Rankings
)

// Summarize reports whether a result is computed from all records of its key or window.
func (r Results) Summarize() bool {
	return r == RunningRows || r == ProvisionalRows || r == FinalRows || r == Rankings
}

// Nondeterminism is an entry in the list of exceptions that "weir plan" prints.
type Nondeterminism struct {
	// Kind identifies the entry in the JSON output, such as latest_join.
	Kind string
	// Cause is the key of the pipeline file that the entry points to.
	Cause Arg
	// Text tells what can differ, and how to avoid that.
	Text string
}
