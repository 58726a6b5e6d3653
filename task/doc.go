// Package task runs subtasks: the loop that takes batches, passes them through chains of operators,
// aligns barriers, freezes state and reports checkpoints.
//
// # One goroutine, never blocked
//
// A subtask is one goroutine that runs every chain of the plan on its own share of partitions and
// key groups. It does no I/O and never waits for one particular thing. In each turn it visits its
// chains from the last to the first. A chain takes a message only if its outgoing channels and the
// sink have capacity. An idle subtask sleeps on its Waker, which sources, channels, the sink and
// the coordinator all signal.
//
// The loop cannot deadlock, whatever the buffer sizes. Downstream work comes first and never waits
// for upstream work, so some chain can always make progress unless the sink is waiting for Kafka.
//
// A busy subtask keeps the batch for each receiver open for a short time (linger.go). It sends all
// open batches before it sleeps, so no subtask waits for records that a sleeping one holds.
//
// The sources deliver smaller batches while records are slow or have large results (pace.go).
//
// # Phases
//
// A chain is in one phase at a time: it processes records, passes a barrier, or waits for the other
// chains that write to the sink. chain.blocked is the one place that says why it may not take
// records.
//
// # Terms
//
// A step is one operator of the plan. A chain is a sequence of steps that call each other directly,
// and an edge is a shuffle between two chains. Chain 0 reads the sources.
//
// A target (topology.Target) is where records go next: a step, an edge or an output. An output is a
// topic that the job writes through the subtask's one Sink. In names such as outputsBehind, "behind"
// means downstream. A turn is one pass of the loop over all chains.
//
// The pending output of an operator is the results that it holds back until a barrier, such as the
// changed rows of an aggregate. The dirty limit bounds the state changes that are not durable yet.
//
// A timed step is one that gets watermarks. Its due work is whatever the current watermark allows
// it to do, such as closing windows. It does that work in parts, so that backpressure can act
// between them. The due time of a record is the time by which timed steps sort it
// (record.Record.Due).
//
// The replay queue of a chain has records that it must process before any further input: restored
// in-flight records, and records whose results found no capacity. The field is chain.ahead.
//
// A gated step, such as a decoder that waits for a schema, can make a batch of its source wait
// (gate.go). The source clock (package sourceclock) computes the watermarks of the sources. An edit
// is a change of the pipeline between a checkpoint and its restore. A notice is a counted event that
// users should know of, such as a dropped record (package notice). A call of planted.Is guards a bug
// that is planted on purpose to test the checks; it is always false in a normal build.
//
// # Barriers
//
// A trigger makes chain 0 pass the barrier between two batches. When a barrier passes a chain, the
// operators emit their pending output, their state is frozen, and the barrier is appended to every
// outgoing channel. A later chain passes the barrier when all its input channels have delivered it.
// Channels that deliver it early are blocked until then. Chains that write to sinks wait for each
// other within the subtask, since the sink changes its transaction once for all of them.
//
// Pending output, such as a row for each of a million keys, can exceed the downstream capacity. The
// chain then emits it in chunks over several turns, and takes no records until the barrier has
// passed. It waits only for capacity. The downstream chains have not passed this barrier yet, so
// they keep taking records and freeing capacity, from the last chain backward.
//
// # Unaligned barriers
//
// Alignment determines when a barrier becomes unaligned (overtake.go). Such a barrier passes all
// chains at once, and each chain then blocks the inputs that have yet to deliver it. Pending output
// is emitted regardless of backpressure, because other subtasks block their inputs until the
// barrier arrives.
//
// The checkpoint stores copies of the in-flight records that the barrier overtakes in the inputs,
// in channels to other instances and in the replay queues. Nothing is recorded during normal
// processing, so aligned barriers cost nothing extra. A checkpoint is complete when every input has
// delivered its barrier, and every channel to another instance has sent the barrier or moved it
// ahead of its records.
//
// After a restore of such records no source is read until all subtasks have processed theirs
// (Options.Paused). Otherwise new records would fill the channels behind them, and the next
// checkpoint would store both the restored and the new ones. A job that fails again and again would
// then store more each time.
//
// # Settled barriers
//
// A barrier is settled at a step if all results of the records before it have reached that step. Before
// it passes a step, it lets the step finish its due work, such as a fan-out (settle.go). It becomes
// unsettled if it stops waiting for that, overtakes a record, or passes a paused step. It then stays
// unsettled in all chains downstream, in every subtask.
//
// Three things wait for a settled barrier: the rows of netted outputs (held_output.go), tombstones
// whose rows may return (tombstones.go), and the errors of a table's rows (failing.go).
// An unsettled barrier stores them as in-flight data, and they wait again after a restore.
// The coordinator then pauses the sources, so that the unfinished work can end. It does not pause
// them while calls wait for a service that is down.
//
// They also wait, for a limited time, while a part of a change waits in the state of a step, as in the
// backlog of a TTL (split_changes.go). That wait needs further input, so the sources do not pause.
//
// Report.Settled, and the fields and methods named settled, mean more: no work at all is left. Only a
// job with finite input or a repair asks for that, to know when it is done (finite.go).
//
// # Merged changes
//
// Some steps hold their results until the barrier, and pass on only the last one of each key
// (merge.go). An error downstream of such a step cannot tell which input record is to blame, so the
// owner of the subtask repeats the attempt without merging.
//
// # Asynchronous steps
//
// A step that calls a service (verb.Async) is the first of a chain of its own (async.go). Each turn
// polls it before the chain takes records. An aligned barrier waits in front of it until all
// replies are applied. An unaligned barrier stores the unanswered records as in-flight data, while
// the step continues to work on them for the next checkpoint. While one of those calls is open, later
// barriers store the records without waiting (overdue.go).
//
// The sources read only as many records as the service can answer in a short time (intake.go). The
// final barrier stores the records that are unanswered after Options.StopPatience (park.go). If an
// edited plan cannot use such records, their input records pass chain 0 again (reread.go).
//
// # Lookups
//
// The records of a lookup's stream stay unread until its table is current (lookups.go). Only sources
// wait for that, so barriers pass as usual.
//
// # Retries
//
// A step pauses if a user's function asks to retry an event later (retry.go). The step holds the
// records that reach it, its chain applies no watermark, and the subtask reads no source. The chain
// takes input only to let a barrier through. Every barrier, also an aligned or a final one, stores
// the held records as in-flight data when it passes the step. Other subtasks take no part in that.
//
// # Slow functions
//
// A user's Go function runs on the subtask's goroutine, and a sort may release thousands of records
// for it at once. So while a barrier waits, the subtask adds up the time of the calls (yield.go). At
// Options.SettleTimeout, or at the alignment timeout if there is one, the functions yield: after the
// running call, their steps pause as for a retry, until the barrier has passed the subtask. Only
// the time of functions counts, so a slow broker does not make an aligned barrier store records.
//
// An aligned barrier reaches a paused step only if the step holds all records before the barrier.
// If those exceed maxHeldBytes, the attempt ends with service.ErrFunctionBacklog, and the owner of
// the subtask repeats it with an alignment timeout. An attempt cannot change to unaligned barriers
// by itself, because its steps have been promised that no channel is stored.
//
// # Repairs
//
// During a repair, a Corrector gets all results before the sink does (repair.go). Its state belongs to no
// chain, and is frozen when the sink changes its transaction.
//
// # Goroutines
//
//   - Subtask.Run: the loop, owner of the chains, steps and edges.
//   - reporter.run: handles one checkpoint after the other. It persists the frozen state, waits
//     until Kafka has acknowledged the sink's records, and reports to the coordinator. It gets each
//     checkpoint through a channel whose capacity is the number of checkpoints in flight.
//   - Those of asynchronous steps, which Run waits for before it returns.
package task
