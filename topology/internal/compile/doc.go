// Package compile has no code. It is the guide to the packages below it, which turn a pipeline into
// the plan that a job runs, and decide what an edit does to stored state.
//
// # Phases
//
// A SQL script becomes a pipeline file first, so all phases see sources, operators and sinks. Each
// phase or its rules show an example.
//
//	written    holds the file as names and texts
//	check      validates it, and builds the graph of package dag
//	rewrite    marks the steps that can do less work
//	shortcut   offers cheaper ways to store state, which only an empty operator can start
//	netting    chooses the sinks that write only the last change of a key in each checkpoint
//	lower      lays the graph out over subtasks, as the plan of package physical
//	blueprint  describes the graph for checkpoints, with the expression trees of package steps
//	migrate    compares a stored blueprint with the new one; package released converts old ones
//
// Packages kept and reach serve rebuilds and rollbacks. Package views describes outputs for HTTP
// reads. docs/internals/compiler.md has the rules for changing the compiler.
//
// # Terms for a pipeline
//
//	verb         What an operator does, such as filter, aggregate or join. An added verb comes
//	             from a Go program that embeds Weir.
//	step         One unit that runs. An operator has several: total.key, total.order, total and
//	             total.rows all have the owner total.
//	stage        A step with state that the compiler adds around a verb. Order sorts the input by
//	             time, and Rows stores the results as a table. dag/stages.go has the others.
//	reader       An operator or a sink that takes the results of a source or an operator.
//	             "Behind" means downstream, and "before" means upstream.
//	side         The left or the right input of a join. Other verbs have only the left side.
//	shape        What is known about a stream: its format, columns and key, and more.
//	table        A stream of changes to rows by key. A change has the old and the new row, so that
//	             a reader can take back (retract) the effect of the old one.
//	final row    A row that can no longer change, as after its TTL. It leaves the state, and stays
//	             in the output.
//	lookup       A join that adds the current row of a table to each record of a stream.
//	lane         One of a few fixed keys under which a lookup can store a copy of its whole table.
//	             A record's own key selects its lane, so the records of a key keep their order.
//	top          The verb that keeps the first N rows of each key. SQL's ROW_NUMBER becomes a top.
//	accumulator  The stored value of one aggregate function for one key.
//	shortcut     An optimization that changes what an operator stores; see dag/shortcuts.go.
//	meaning      An expression in terms of source fields, such as "n > 1 where n = a + b".
//	key form     The version of the rules that turn a key into bytes; see dag/key_rules.go.
//
// # Terms for time
//
// docs/internals/waiting.md shows each place where a record can wait.
//
//	due time     The time by which steps sort a record. It is the event time, or later if the
//	             record was behind the watermark of its partition.
//	origin       The tie-breaker between equal due times: source, partition and offset at first.
//	stamp        A due time and an origin, attached to a record.
//	on arrival   Without waiting for the watermark.
//	backlog      Input that has piled up in Kafka. A step with a TTL sorts it by time, although
//	             the step takes live records on arrival.
//	sorted copy  A second run of some steps for the readers that need the order of time, while
//	             other readers get the results at once; see dag/sorted_copy.go.
//
// # Terms for an edit
//
//	edit              A restart with a changed pipeline. In the code, before and now are the
//	                  stored and the new blueprint, and was and is are steps of those.
//	blueprint         The description of a pipeline in a checkpoint, also called the stored plan.
//	entry             One key and value in the stored state of a step.
//	transition        What an edit does to one step. The step continues if it keeps its state.
//	action            An instruction for the restore in a transition, such as Migrate.
//	backfill          The job scans stored tables to compute new or changed readers again.
//	waiting record    A record in the state of a step, which the step has yet to process.
//	in-flight record  A record between two steps, which a checkpoint stores apart from the state.
//	                  Its destination names the step or the topic that gets it after a restore.
//	repair            A rebuild or a rollback: the job replays its input and corrects its outputs.
//	release           A published version of Weir, named by its commit, such as d4beb77.
//
// # Examples
//
// A comment can have a query under the heading "Example:" or "Example of RULE:". The query is a
// pipeline file, or SQL over the tables in testdata/tables.sql. A test compiles it for two
// subtasks, and checks the blocks that follow under the headings Graph, Plan, Blueprint,
// Transitions, Before and After.
//
// Before is the plan with the optimizer off, and After is that of a new job. Both list only the
// steps that have state or that a rule affects, as STEP <- INPUTS. This command updates all blocks:
//
//	go test ./topology/internal/compile -rewrite
package compile
