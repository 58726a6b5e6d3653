// Package plans pins what instances compare in a roll and what checkpoints store: the revision, the
// blueprint, the plans and each step's Takes. It covers every example, including the Nexmark queries,
// and tests/released/compat/testdata/verbs.yaml. The directory projected has the queries that otherwise use
// optimizer.prune_state.
//
// The blueprint is the job graph that a checkpoint stores. Takes describes the key and the columns
// of a step's input; two plans that differ in it cannot exchange records.
//
// A difference from a release needs a new topology.PlanVersion, and a converter if it is in the
// blueprint. After that, or after you add or edit a pipeline, write the files again:
//
//	make t P=./tests/offline/plans ARGS=-update
package plans
