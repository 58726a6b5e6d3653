// Package relation has the graph of a checked script. Each node is a table or one step of a query.
// Package check builds the graph, and package lower writes its operators.
//
// A relation is a stream, which only appends rows, or a table, whose rows change by key
// (Facts.Updating). A column has a name in SQL and a field in the records. Its timing tells how far
// its value can lie from the event time of its record; see package eventtime. A join carries only
// those columns of an input that the query uses.
//
// A part of a key is one of the values that the key consists of. A window bound is window_start,
// window_end or window_time. A rank is a top-N or a deduplication. A verb, such as top or
// aggregate, is the operator of a pipeline file that runs a step; top.by means its option by. A TTL
// of connector.Forever means that the script accepts state without a limit, while an empty one
// means that the script sets none.
package relation
