// Package expr has the checked expressions of SQL and their canonical texts. Package bind builds
// them from syntax trees.
//
// The canonical text spells an expression in one fixed way, with the type of each field, as in
// (price::BIGINT + 1). Two expressions count as equal if their texts are. A Fine timestamp is one
// with more than three digits of a second, which event time cannot hold; see package types.
//
// The lowering (package lower) writes a script as a pipeline file. The stored meaning of a column
// is the description of its computation that checkpoints keep, so that an edit of the script can be
// compared with the state. An implied conversion is one from a string to a time that SQL adds by
// itself; see package implied.
package expr
