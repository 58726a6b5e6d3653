// Package check turns a parsed script into a graph of relations. It walks the statements and their
// nested queries, tracks views, and rewrites subqueries into joins.
//
// Each package below this one builds one kind of step from inputs that are checked already.
//
// To check a part of a script is to resolve its names and types, to report its errors, and to build
// its relations. A step is one node of that graph, such as a join or a GROUP BY. A stream only
// appends rows, while the rows of a table change by key. The verbs, such as over or top, are the
// operations of a pipeline file, which package lower writes for the steps.
//
// A script is checked either for a job, whose state a later version of the script must be able to
// restore, or for a query that runs once over finite input. Stored state belongs to the generated
// names of steps and fields, which is why those names must not depend on the order of clauses.
//
// One statement may be checked several times: in a second form and with fallbacks (streams.go), and
// with its joins in another order (product.go).
package check
