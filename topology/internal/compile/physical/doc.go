// Package physical is the plan that subtasks run: chains, steps and edges. Package lower builds it.
//
// Start with [Plan]. The comment of package lower shows one. The files destination*.go concern
// in-flight records: a checkpoint stores those under the name of the step that was to get them, and
// a restore must find that step again, perhaps in an edited plan.
//
// ../doc.go defines "in-flight record".
package physical
