// Package written is a pipeline as its file states it: names and texts that nothing has checked.
//
// Package config fills a [Spec] from YAML, and package check compiles it. This operator:
//
//	large: {from: orders, filter: price > 100}
//
// becomes this value, even if no source is called orders:
//
//	OperatorSpec{Name: "large", From: []string{"orders"}, Args: []verb.Arg{{Name: "filter", Text: "price > 100"}}}
package written
