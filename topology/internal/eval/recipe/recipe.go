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

	// Expression reads the input. OnlyCompared is true if the verb only compares its value, as a
	// lookup does with the key that it searches for. The value never becomes a result, so the type
	// of the column that would store it does not matter.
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

// UnnestMeans returns the meaning of a field of an UNNEST, given the meaning of the UNNEST's
// argument. A meaning is a text that tells how a field is computed. Checkpoints store it, so that
// it can be compared after an edit.
func UnnestMeans(field, argument string) string { return field + " of UNNEST from " + argument }
