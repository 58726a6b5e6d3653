// Package topology turns a pipeline file into a logical graph and that into a physical plan, and
// compares it with stored state. Each verb is a package that implements the interfaces of package
// verb, and is registered in internal/compile/dag/verbs.go.
//
//	Spec (as written)  --Compile-->  Graph (checked)  --NewPlan-->  Plan (for one number of subtasks)
//
// Compile reports every validation error at once, with the position of each. A route assigns each
// key group to a subtask. The plan follows three rules:
//
//   - An output partition has one writer. The records of a sink therefore move, by key group, to
//     the subtask that owns the partition, and are encoded there. Streams that were moved by the
//     same route before stay where they are.
//   - Keyed state is owned by key group, by one main route for the whole job. Let d be the greatest
//     common divisor of the topics' partition counts. Key groups with the same remainder modulo d
//     go to the same subtask, so that a record whose input and output are both partitioned by its
//     key stays in its subtask. A topic is left out of d if it would make d less than the number of
//     subtasks. An output that is left out has a route of its own.
//   - If an operator needs another key, the record gets that key before it moves to another
//     subtask, and its key group is then recomputed.
//
// A trap: between operators the value of a record is either opaque bytes of a format or a row
// (package row), and which of the two is known only to the plan. Whatever leaves the job, dead
// letters included, goes through an encoder.
//
// Another: an empty value is not a tombstone. Operators take care never to turn one into the other.
//
// A third: the bytes of a key are part of stored state. A change to what an expression yields needs
// a new key form; see internal/compile/dag/key_rules.go.
//
// Each phase of the compiler is an internal package; see docs/internals/compiler.md. Many files
// here only pass on the names of those packages to the runtime and the commands, which cannot
// import them. internal/compile/doc.go defines their terms. These recur here:
//
//   - An edit is a restart with a changed pipeline. The blueprint, or stored plan, describes the
//     pipeline in a checkpoint. A transition tells what an edit does to the state of one step. The
//     step continues if it keeps that state.
//   - An entry is one key and value in the stored state of a step.
//   - A reader is an operator or a sink that takes the results of a source or an operator.
//   - A repair is a rebuild or a rollback: the job replays its input and corrects its outputs.
//   - A sorted copy is a second run of some steps, for the readers that need the order of time. The
//     other readers get the results at once.
//   - A star is one or more foreign-key joins of a table that store its rows only with their results.
//   - A "program" that changes a graph is a Go program that embeds Weir, and sets the exported
//     fields of a [Graph] after compiling.
package topology
