// Package spectest builds the Args of a topology.OperatorSpec, for tests that need no pipeline file.
// A list of pairs has a name and its text in turns.
package spectest

import (
	"slices"

	"github.com/weirstream/weir/topology/verb"
)

// Filter returns the verb filter.
func Filter(condition string) []verb.Arg { return Pairs("filter", condition) }

// FlatMap returns the verb flat_map.
func FlatMap(list string) []verb.Arg { return Pairs("flat_map", list) }

// MapValue returns the verb map with a single expression.
func MapValue(value string) []verb.Arg { return Pairs("map", value) }

// Map returns the verb map with the given columns.
func Map(pairs ...string) []verb.Arg { return []verb.Arg{{Name: "map", Items: Pairs(pairs...)}} }

// Aggregate returns the verb aggregate with the given columns.
func Aggregate(pairs ...string) []verb.Arg {
	return []verb.Arg{{Name: "aggregate", Items: Pairs(pairs...)}}
}

// With returns a copy of args with further options.
func With(args []verb.Arg, pairs ...string) []verb.Arg { return slices.Concat(args, Pairs(pairs...)) }

// Pairs returns an argument for each name.
func Pairs(pairs ...string) (args []verb.Arg) {
	for pair := range slices.Chunk(pairs, 2) {
		args = append(args, verb.Arg{Name: pair[0], Text: pair[1]})
	}
	return args
}
