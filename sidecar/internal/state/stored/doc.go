// Package stored reads checkpoints and savepoints and compares their state with a pipeline. It
// changes nothing, and serves both recovery and the commands that run beside a job.
//
// Most of the package deals with an edit, which is a change of the pipeline since the state was
// stored. An operator consists of steps, and state is stored by step, as entries with a key and a
// value. The blueprint is the stored description of the job graph. Comparing it with the edited
// pipeline gives a transition for each step, which tells whether its state is kept, converted or
// lost.
//
// In-flight records are those that were on their way between steps when an unaligned checkpoint was
// taken. Waiting records are those that a step holds in its state, for example until the watermark
// passes them.
//
// The destinations of an in-flight record are the steps or topics that were to receive it. A
// destination of a sink is something else: an external system, such as a database, that is fed from
// the sink's topic. A cursor is the next offset to deliver from such a topic.
package stored
