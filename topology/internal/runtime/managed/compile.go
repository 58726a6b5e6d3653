package managed

import (
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/recipe"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/internal/runtime/retry"
	"github.com/weirstream/weir/topology/verb"
)

// Options returns the options of a verb that runs a function. It copies the definitions of ttl and
// ttl_time from the verb "aggregate", which the caller passes.
func Options(aggregate *verb.Verb) []verb.Property {
	branches := verb.Property{
		Name: "branches", Form: verb.Strings, Changeable: true,
		Doc: "Names of the further outputs to which a function may send results. " +
			"Operators and sinks read one with from: OPERATOR.BRANCH.",
	}
	ttl, ttlTime := args.Property(aggregate.Options, "ttl"), args.Property(aggregate.Options, "ttl_time")
	return []verb.Property{branches, retry.Option(), *ttl, *ttlTime}
}

// Compile reads Options and describes the operator. The caller must still set verb.Compiled.New. An
// operator without key has no state, so the returned State is then not part of the description.
//
// The parameter function becomes part of the texts that describe the results, such as "key of
// NAME". Checkpoints store those texts and compare them, so a new release must pass the same name
// for the same function.
func Compile(c *verb.Compiler, function string) (verb.Compiled, *State) {
	// A verb.Origin tells what a result is computed from, so that Weir can detect an edit that
	// changes a key downstream. Means says that as a text, and Recipe in a form that does not depend
	// on the spelling of expressions. Here both have only the name of the function.
	origin := &verb.Origin{Means: "value of " + function, Recipe: recipe.Call("value of "+function, nil)}
	// The function gets an ID with each event (events.go). The results of one flat_map upstream share
	// an offset, so UsesIDs makes Weir number them, which keeps their IDs apart.
	compiled := verb.Compiled{
		Output:   &verb.Output{Format: format.JSON, Origin: origin},
		KeyMeans: "key of " + function, Branches: c.Args.Get("branches").Items, UsesIDs: true,
	}
	state := NewState(c)
	if c.HasKey {
		compiled.State, compiled.Time = state, state.TimeUse()
	} else if state.TTL != 0 {
		c.Errorf(c.Args.Get("ttl"), "has no effect without key, because the function then has no state")
	}
	return compiled, state
}
