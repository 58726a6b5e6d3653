// Package dag is a checked pipeline: its nodes, the questions that later phases ask about them, and
// the construction of their operators. Package check builds it.
//
// Start with [Graph], which lists sources, operators and sinks. Each source and operator produces a
// [Stream] with four groups of facts:
//
//	Lineage   where the records come from       derived from the sources forward
//	Demand    what the readers need of them     derived from the sinks backward
//	Pace      whether they wait for watermarks  derived forward, after Demand
//	Ordering  where they are in time order      derived forward, after Pace
//
// [Graph.AddOperator] derives the first, and [Graph.Complete] the others.
//
// ../doc.go defines the terms that all phases share, such as verb, stage and lookup, and lists the
// flags that a verb declares in OperatorNode.Compiled.
package dag
