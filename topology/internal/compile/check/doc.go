// Package check resolves the names of a written pipeline, compiles its verbs and expressions, and
// returns a dag.Graph or all validation errors. It also finds what deserves a warning.
package check
