// Package topology turns a pipeline file into a logical graph and that into a physical plan, and
// compares it with stored state. Each verb is a package that implements package verb, and a line in
// internal/compile/dag/verbs.go.
//
//	Spec (as written)  --Compile-->  Graph (checked)  --NewPlan-->  Plan (for one number of subtasks)
//
// Compile reports every validation error at once, with the position of each. The plan follows three
// rules:
//
//   - An output partition has one writer. The records of a sink therefore move, by key group, to
//     the subtask that owns the partition, and are encoded there. Streams that were moved by the
//     same route before stay where they are.
//   - Keyed state is owned by key group, by one main route for the whole job. The groups that are
//     equal modulo the greatest common divisor of the partition counts belong together, so that a
//     record whose input and output are both partitioned by its key stays in its subtask. An output
//     whose partition count the main route cannot follow has a route of its own.
//   - A key is changed upstream of the edge, and the record's key group is then recomputed.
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
// import them. internal/compile/doc.go defines their terms.
package topology
