// Package expr has the checked expressions of SQL and their canonical texts. Package bind builds
// them from syntax trees.
package expr
