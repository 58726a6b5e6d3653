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
// To bind an expression is to check it (package bind). A clause.Scope has the columns that an
// expression can name, and Scope.Try binds without reporting errors. The timing of a column tells
// how far its value can lie from the event time of its record (package eventtime). The weight of an
// expression is its size with all views written out. A check is exhausted, and stops, once the
// script has too much weight or too many errors. In a syntax.Expr, Frame is set for every call with
// OVER, and Over only for a rank: ROW_NUMBER, RANK or DENSE_RANK.
//
// A script is checked either for a job, whose state a later version of the script must be able to
// restore, or for a query that runs once over finite input. Stored state belongs to the generated
// names of steps and fields, which is why those names must not depend on the order of clauses.
//
// One statement may be checked several times. If it is invalid, it is checked in its second form,
// in which steps wait for the watermark and give streams in place of tables. If that fails too, it
// is checked with fallbacks, which are costly plans such as a join for OVER (streams.go). A script
// may also be checked with its joins in another order (product.go).
package check
