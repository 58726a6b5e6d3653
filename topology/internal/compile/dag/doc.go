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
// These terms recur in the package:
//
//	verb       What an operator does, such as filter or join. OperatorNode.Compiled has what the
//	           verb has declared about itself, in the flags of package verb.
//	step       One unit that runs. An operator has several, such as total.key and total.
//	stage      A step with state around a verb: Order sorts the input by time, and Rows stores the
//	           results as a table; see stages.go.
//	reader     An operator or a sink that takes a stream. "Behind" means downstream.
//	side       The left or the right input of a join. Other verbs have only the left side.
//	shape      The format, columns and key of a stream. In and Out are those of an operator, and
//	           they are Timed if the records have event time.
//	change     A record of a table. It has the old and the new row of one key.
//	lookup     A join with at: latest, which adds the current row of a table to each record. Its
//	           verb declares AwaitsTable.
//	top        The verb that keeps the first N rows of each key, which form the list of that key.
//	due time   The time by which steps sort a record: its event time, or a later one if the record
//	           was behind the watermark.
//	stamp      A due time and a tie-breaker (the origin), attached to a record for sorting.
//	blueprint  The description of a pipeline that a checkpoint stores. After an edit, which is a
//	           restart with a changed pipeline, it is compared with that of the new pipeline.
//	program    A compiled expression. Its scope has the names that it may read, and a frame is the
//	           working memory in which it runs; see package expression.
//	attribute  A name that reads the Kafka record and not a field, such as key or offset.
//
// ../doc.go defines the other terms that all phases share, and lists the frequent flags of verbs.
package dag
