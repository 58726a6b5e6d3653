package top

import (
	"fmt"

	"github.com/weirstream/weir/topology/verb"
)

// SortKey is a list like top.by, for the other verbs that sort records.
type SortKey []term

// CompileSortKey compiles a list of expressions, each of which may end with asc or desc.
func CompileSortKey(c *verb.Compiler, list verb.Arg) (key SortKey) {
	for _, a := range list.Items {
		key = append(key, compileTerm(c, a))
	}
	return key
}

// Append appends bytes that sort as the record in ctx.Frame does. No result begins with another.
func (k SortKey) Append(dst []byte, ctx *verb.Context) ([]byte, error) {
	for _, t := range k {
		v, err := ctx.Program(t.expression).Eval(ctx.Frame)
		if err == nil {
			dst, err = appendTerm(dst, v, t.descending)
		}
		if err != nil {
			return nil, fmt.Errorf("sorting by %s: %w", t.expression.Source(), err)
		}
	}
	return dst, nil
}
