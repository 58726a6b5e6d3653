// Package decision has the transitions on which the phases of a comparison work. A phase reports a
// loss of state through Transition.Lose or Transition.GiveUp, which take the name of the broken
// rule.
package decision
