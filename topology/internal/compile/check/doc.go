// Package check resolves the names of a written pipeline, compiles its verbs and expressions, and
// returns a dag.Graph or all validation errors. It also finds what deserves a warning.
//
// [Compile] is the entry point. It visits the sources, then each operator after its inputs, and
// then the sinks. So each expression is compiled against the known columns and types of its input.
// A validation error is called a fault, and has a path into the file, such as
// operators.large.filter.
//
// A verb is what an operator does, such as filter or join. The shape of a stream is what is known
// about its records: their format, columns and key. ../doc.go defines the other terms, and the
// flags that verbs declare.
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
