// Package check resolves the names of a written pipeline, compiles its verbs and expressions, and
// returns a dag.Graph or all validation errors. It also collects the pipeline's warnings.
//
// [Compile] is the entry point. It visits the sources, then each operator after its inputs, and
// then the sinks. So each expression is compiled against the known columns and types of its input.
// A validation error is called a fault, and has a path into the file, such as
// operators.large.filter.
//
// These terms recur in the package:
//
//	spec       The pipeline as it is written, with names and texts; see package written.
//	verb       What an operator does, such as filter or join. OperatorNode.Compiled has what the
//	           verb has declared about itself, in the flags of package verb.
//	shape      The format, columns and key of a stream. It is Timed if the records have event time.
//	reader     An operator or a sink that takes a stream. "Behind" means downstream.
//	stage      A step with state around a verb: Order sorts the input by time, and Rows stores the
//	           results as a table.
//	take back  To undo the effect of the old row when a row of a table changes.
//	lookup     A join that adds the current row of a table to each record of a stream.
//	top        The verb that keeps the first N rows of each key.
//	meaning    An expression in terms of source fields, such as "n > 1 where n = a + b". The field
//	           Made of a shape maps each computed name, such as n, to its meaning.
//	attribute  A name that reads the Kafka record and not a field, such as key or offset.
//	form       Of a SQL script: an alternative spec for it, such as one with reordered joins.
//	blueprint  The description of a pipeline that a checkpoint stores. After an edit, which is a
//	           restart with a changed pipeline, it is compared with that of the new pipeline.
//	backfill   The scan of a stored table that computes a new or changed reader after an edit.
//
// ../doc.go defines the other terms, and the flags that verbs declare.
//
// Example:
//
//	sources: {orders: {topic: orders, format: json, fields: {shop: string, price: int}}}
//	operators:
//	  total: {from: large, key: shop, aggregate: {revenue: sum(price)}, table: true}
//	  large: {from: orders, filter: price > 100}
//	sinks: {out: {from: total, topic: out}}
//
// Graph:
//
//	large = filter(orders): a stream by key with json values
//	total = aggregate(large): a table by shop with the fields revenue int
package check
