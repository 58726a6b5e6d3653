// Package compile has no code. It is the guide to the packages below it, which turn a pipeline into
// the plan that a job runs, and decide what an edit does to stored state.
//
// # Phases
//
// A SQL script becomes a pipeline file first, so all phases see sources, operators and sinks. The
// comments of each phase, or of its rules, have an example.
//
//	written    holds the file as names and texts
//	check      validates it, and builds the graph of package dag
//	rewrite    marks the steps that can do less work
//	shortcut   offers cheaper ways to store state; an operator can adopt one only while its
//	           state is empty
//	netting    chooses the sinks that write only the last change of a key in each checkpoint
//	reorder    finds the steps whose records can overtake each other, and must be compared
//	lower      lays the graph out over subtasks, as the plan of package physical
//	blueprint  describes the graph for checkpoints, with the expression trees of package steps
//	migrate    compares a stored blueprint with the new one; package released converts old ones
//
// Two packages serve rebuilds and rollbacks: "kept" separates the queries that are not replayed,
// and "reach" finds the results that depend on input that is missing from the replay. Package views
// describes outputs for HTTP reads. docs/internals/compiler.md has the rules for changing the
// compiler.
//
// # Terms for a pipeline
//
//	verb         What an operator does, such as filter, aggregate or join. An added verb comes
//	             from a Go program that embeds Weir.
//	script       A SQL job, whose operators have generated names.
//	graph        The compiled form of a pipeline (package dag). A plan that was parsed has none.
//	step         One unit that runs. An operator has several: total.key, total.order, total and
//	             total.rows.
//	owner        The operator or source that a step belongs to: total for total.rows.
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
//	             It is unrelated to the lanes of a call to a service.
//	top          The verb that keeps the first N rows of each key. SQL's ROW_NUMBER becomes a top.
//	running      Of an aggregate: it has no window.
//	accumulator  The stored value of one aggregate function for one key.
//	shortcut     An optimization that changes what an operator stores; see dag/shortcuts.go. A plan
//	             offers shortcuts, and a job takes some of them (package shortcut).
//	star         One or more foreign-key joins of a table, which store its rows only once. Without
//	             that shortcut, each join stores them again (a chain); see runtime/star.
//	meaning      An expression in terms of source fields, such as "n > 1 where n = a + b". If a map
//	             computes the field shop as lower(store), then the key shop means lower(store).
//	key form     The version of the rules that turn a key into bytes; see dag/key_rules.go.
//	last_row     The verb that gives a table a new key. If several rows get the same key, as two
//	             users with one email do, the row that has changed last is the result.
//	branch       A further, named output of a verb such as route, as in from: split.large.
//	guard        A condition under which SQL ignores an error; see dag/excused.go.
//	subtask      One parallel copy of the plan. Keys are hashed into key groups, and each subtask
//	             has the state of some groups.
//	attempt      One run of the job, from a start or a recovery.
//
// # Kinds of joins
//
// Here orders and refunds are streams, and shops and cities are tables with the key id. The last
// column has the flag of verb.TwoInputs by which the compiler recognizes the kind, if the kind has
// one.
//
//	lookup       orders JOIN shops FOR SYSTEM_TIME AS OF PROCTIME() ON shop = id    AwaitsTable
//	as-of        orders JOIN shops FOR SYSTEM_TIME AS OF ts ON shop = id
//	interval     orders JOIN refunds, with a limit on the time between the two
//	foreign-key  shops JOIN cities ON city = cities.id                              ByLeftKey
//	regular      shops a JOIN shops b ON a.city = b.city                            ByPair
//
// A regular join stores both sides, and has a result for each pair, which is a left and a right row
// that match. It has ByPair only if its results are a table. A broadcast lookup does not find its
// rows by the key of their table, as with ON shop = code, so it copies the table to its lanes. A
// lookup or an as-of join with a table on its left side has ByLeftKey too.
//
// # What a verb declares
//
// The compiler seldom asks for the name of a verb. It tests what the verb has declared in
// o.Compiled and o.Compiled.Traits, where o is an operator of the graph. Package verb defines all
// flags. These are the frequent ones, each with an example:
//
//	PassesValues     Each result has the unchanged value of a record: filter.
//	OnlyExpressions  The verb reads a value only through its expressions, and stores none: map.
//	RowByRow         The verb can run on the old and the new row of a change separately: filter.
//	MakesTable       Each result is a row of a table, or a tombstone: a join of two tables.
//	MakesFinal       Some results declare a row final: an aggregate with final: true.
//	Supersedes       Each result replaces the previous one of its key: a running count.
//	Arrival          The verb does not wait for the watermark: order: arrival.
//	ReportsLate      A record can be too late for the verb: a window.
//	Async            The verb waits for replies in the background: a call to a service.
//	KeyMeans         A text that describes the keys, if the verb makes its own: merge.
//	LatestWins       The latest row of each key is the result: last_row.
//	UniqueKey        With LatestWins, no two rows get the same key, so their order is irrelevant.
//	StoresResults    The verb computes a result once for each row of a table, and stores it.
//
// The operator itself is Keyed if its verb has state. It Unpacks if its readers get its table as a
// stream, with table: false. Its shapes In and Out are Timed if the records have event time.
//
// # Terms for time
//
// docs/internals/waiting.md shows each place where a record can wait.
//
//	due time     The time by which steps sort a record. It is the event time, or later if the
//	             record was behind the watermark of its partition.
//	origin       The tie-breaker between equal due times. For an input record, it is the source,
//	             partition and offset. The origin of a result contains that of its cause.
//	stamp        A due time and an origin, attached to a record.
//	clock        Where the times of a source come from: a field, or the Kafka timestamp.
//	on arrival   Without waiting for the watermark.
//	backlog      Input that has piled up in Kafka. A step with a TTL sorts it by time, although
//	             the step takes live records on arrival.
//	sorted copy  A second run of some steps for the readers that need the order of time, while
//	             other readers get the results at once; see dag/sorted_copy.go.
//
// # Terms for an edit
//
//	edit              A restart with a changed pipeline. The variables "before" and "now" are the
//	                  stored and the new blueprint, and "was" and "is" are steps of those.
//	blueprint         The description of a pipeline in a checkpoint, also called the stored plan.
//	entry             One key and value in the stored state of a step.
//	transition        What an edit does to one step. The step continues if it keeps its state.
//	                  From is its stored name, and To its new one (package decision).
//	action            An instruction for the restore in a transition, such as Migrate.
//	backfill          A recomputation: the job scans stored tables, which is to send their rows
//	                  again, to compute new or changed readers (package recompute).
//	consent           The flag --drop-state or --accept-nulls, by which the user accepts a loss.
//	waiting record    A record in the state of a step, which the step has yet to process.
//	queue             The part of a step's state that has its timers and its waiting records.
//	in-flight record  A record between two steps, which a checkpoint stores apart from the state.
//	                  Its destination names the step or the topic that gets it after a restore.
//	repair            A rebuild or a rollback: the job replays its input and corrects its outputs.
//	release           A published version of Weir. released/versions.go has the plan version of each.
//
// These fields of a step in a blueprint recur in the comparison:
//
//	Mirrors    The steps from which its state is made, such as shops.rows for a count of shops.
//	StateArgs  The arguments on which its state depends, such as top.n.
//	Copied     The step has a sorted copy.
//	SameAs     The equal step that has run in its place, and has its entries.
//	Kept       The only columns that it has stored of each input. nil stands for all.
//
// # Generated SQL
//
// The SQL front end embeds expressions in a pipeline as sql("..."), where each field states its
// type: sql("price::BIGINT > 100"). GROUP BY shop, day becomes the key ROW(shop, day), and later
// steps read its parts as KEY(1) and KEY(2). KEY_OBJECT('id', x) makes the key {"id":7} for a sink.
// In the tree of an expression, KEY is a node whose Op is expr.Part, which stands for a part of the
// Kafka record, such as its key.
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
//	make t P=./topology/internal/compile ARGS=-rewrite
package compile
