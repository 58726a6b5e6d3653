// Package recipe lets a built-in verb state what one of its results is computed from, without
// quoting the spelling of an expression. After an edit, the compiler can thus tell whether a result
// still means the same.
package recipe

import "github.com/weirstream/weir/topology/expression"

// Recipe is a computation over the input of a verb. Exactly one of Function, Formula, Expression and
// Field is set.
type Recipe struct {
	// Function names what the verb does with the Operands. Checkpoints store it.
	Function string
	// Formula reads the Operands by their names.
	Formula  *expression.Program
	Operands map[string]*Recipe

	// Expression reads the input. OnlyCompared is true if no result has its type.
	Expression   *expression.Program
	OnlyCompared bool
	// Field is a column of the input.
	Field string
}

// Call returns the recipe of a function of one expression, which may be nil.
func Call(function string, argument *expression.Program) *Recipe {
	if argument == nil {
		return &Recipe{Function: function}
	}
	return &Recipe{Function: function, Operands: map[string]*Recipe{"argument": {Expression: argument}}}
}

// UnnestMeans returns the meaning of a field of an UNNEST, given that of its argument. Checkpoints store it.
func UnnestMeans(field, argument string) string { return field + " of UNNEST from " + argument }
