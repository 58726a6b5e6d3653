// Package bind checks expressions. It resolves their functions, derives their types, and makes all
// conversions explicit.
//
// A Resolver gives names their meaning. A query has one for its FROM, and Standalone has one for
// sql("...") in a pipeline file.
package bind
