// Package relation has the graph of a checked script. Each node is a table or one step of a query.
// Package check builds the graph, and package lower writes its operators.
package relation
