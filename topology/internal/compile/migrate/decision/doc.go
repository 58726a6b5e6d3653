// Package decision has the transitions on which the phases of a comparison work. A phase reports a
// loss of state through Transition.Lose or Transition.GiveUp, which take the name of the broken
// rule.
//
// A [Comparison] has one [Transition] for each step. A transition has a [Change] for each line that
// the user reads, such as "total: kept, its state is restored", and the actions for the restore.
//
// ../../doc.go defines "transition".
package decision
