// Package check turns a parsed script into a graph of relations. It walks the statements and their
// nested queries, tracks views, and rewrites subqueries into joins.
//
// Each package below this one builds one kind of step from inputs that are checked already.
package check
