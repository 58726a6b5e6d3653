// Package migrate decides what becomes of stored state when a job restarts with an edited pipeline.
//
// Stored state is only bytes, and only the pipeline that wrote them knows what they mean. So each
// checkpoint also stores a description of its pipeline, the stored plan. [Compare] reads that
// description and the new one, and no stored entry. weir plan can therefore judge an edit without
// access to the state, and a start refuses an edit before it has changed anything.
//
// For each step, Compare returns a [Transition]. That has the lines which the user reads, and the
// instructions by which a restore converts the entries of the step.
//
// # An edit from start to end
//
// A job counts its orders by shop, and has stored the count 99 for the shop north. An edit adds a
// sum. The comment in compare.go has this edit with its tested output.
//
//	stored:  total: {from: orders, key: shop, aggregate: {n: count()}}
//	new:     total: {from: orders, key: shop, aggregate: {n: count(), revenue: sum(price)}}
//
// The comparison asks five questions in turn. Each has a package.
//
// Which stored step does the new one continue? Package match pairs the two by their name, or by
// the option previously. It also removes differences that are only spelling. Had the edit written
// 60m for 1h, the later packages would see no change.
//
// Can the new step use the stored entries? Package rules finds that the key is the same, and asks
// the verb about the rest. The aggregate accepts a further function, if each entry is rewritten
// with an empty sum beside its count. Had the edit changed the key to country, the answer would be
// no, because nothing can turn counts by shop into counts by country.
//
// If the entries are of no use, can the job compute them again? Package recompute looks for a table
// upstream, because the job stores all current rows of a table. If orders were a table, the job
// would send those rows through the new step once more, and even the new key would lose nothing.
// The code calls that a backfill. Here orders is a stream, whose past records the job has not
// stored.
//
// What becomes of the records that the job has read and not finished? A step holds records until
// the watermark passes them, or while it sorts a backlog for a TTL. Their offsets are committed, so
// Kafka will not deliver them again. They have passed the old steps upstream, and may lack the
// price. Package waiting plans their conversion. Such a queue is often empty, and the comparison
// cannot see whether it is. So where no conversion exists, the restore is usually told to fail
// only if it finds a record. This job has neither event time nor a TTL, so no record waits in the
// step named total.
//
// What must the user know? The count covers all orders and the sum only new ones. After one more
// order of 10, north would have the count 100 and the revenue 10. So this edit starts only if the
// user names the step in --accept-nulls, as a loss of state does only with --drop-state. Package
// explain adds the remedies, and the warnings, which do not stop the job.
//
// The restore then carries out the instructions. It reads the entry of north, writes it with an
// empty sum to a new file, and starts the job from the new files. It does not change the files of
// the checkpoint, so after a failed conversion the old pipeline can still continue.
//
// # The other packages
//
// The instructions for a restore are called actions. Three packages carry them out:
//
//	convert    rewrites stored entries
//	inflight   finds a place in the new plan for the records that were between two steps
//	setup      makes the new plan behave as its state expects, so that no closed window reopens
//
// These serve both the comparison and the restore:
//
//	action     has the types of the actions
//	decision   has the answers so far, which each package of the comparison extends
//	verbstate  asks a verb whether it accepts stored state
//	sinkkeys   finds the keys that need a tombstone when a sink gets other rows
//	diff       answers questions about two plans
//	inspect    answers questions about one plan
//
// # Why an edit is refused
//
// Each loss of state breaks a named rule. Search this directory for a part of the message: the rule
// is the method that returns it, or the constant beside it. testdata/rules has an example for each
// rule. A broken rule causes no refusal if a later package avoids the loss, as recompute can. To
// see which rules another edit breaks, add it to any example and run:
//
//	make t P=./topology/internal/compile/migrate ARGS=-rewrite
//
// The reason for VerbAcceptsStoredState comes from package verbstate, or from the methods Compare
// and CompareArgument of the verb's state.
//
// The restore can also refuse an edit because of an entry that it finds. Such a check is an action
// with the effect mayRefuse, and convert/errors.go has the messages about waiting records.
//
// # Adding a rule
//
// Write one file in package rules, like stored_rows_have_their_metadata.go. A rule is an exported
// method of rules.OnStep, or of rules.OnInputs if it needs the verdicts on other steps. List it in
// rules/apply.go. Its name states what must hold:
//
//	// StepKeepsItsName refuses a renamed step.
//	func (OnStep) StepKeepsItsName(p diff.Pair, _ *decision.Transition) string {
//		if p.Was.Name != p.Is.Name {
//			return "it has another name; undo that change to keep the state"
//		}
//		return ""
//	}
//
// Then write an edit that breaks the rule to testdata/rules/StepKeepsItsName, and run the command
// above. examples_test.go describes the format, and fails for a rule without such an example.
//
// A rule that is part of a larger decision, such as the plan of a backfill, is a constant of type
// decision.Rule beside that code. It needs an example too.
package migrate
