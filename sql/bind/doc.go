// Package bind checks expressions. It resolves their functions, derives their types, and makes all
// conversions explicit.
//
// A Resolver gives names their meaning. A query has one for its FROM, and Standalone has one for
// sql("...") in a pipeline file.
//
// A checked expression is an expr.Expr, which is also called bound. A SQL script is compiled to a
// pipeline, whose kinds of operators are called verbs. So "a function of the verb" is an aggregate
// or a window function as a pipeline file names it, such as count_distinct. A SQL function that the
// verb lacks is rewritten here in terms of those that it has.
//
// The canonical text of a bound expression states all its types and conversions, so Canonical can
// build the expression from it again. An instant is a TIMESTAMP_LTZ, and the session's zone is the
// time zone in which the script reads instants as local times; see expr.Zone.
package bind
