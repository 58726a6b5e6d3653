// Package inspect answers questions about the steps of one plan. A parameter called now is the new
// plan, which has the graph and the verbs. The step in question may still be a stored one.
package inspect
