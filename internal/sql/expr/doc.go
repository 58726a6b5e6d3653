// Package expr has the checked expressions of SQL and their canonical texts. Package bind builds
// them from syntax trees.
//
// The canonical text spells an expression in one fixed way, with the type of each field, as in
// (price::BIGINT + 1). Two expressions count as equal if their texts are. A Fine timestamp is one
// with more than three digits of a second, which event time cannot hold; see package types.
package expr
