package check

import (
	"errors"

	"github.com/weirstream/weir/topology/internal/runtime/combine"
	"github.com/weirstream/weir/topology/verb"
)

// These checks run on what a verb has returned from its Compile.
//
// A combiner adds up the records of one key in a batch, before they move to another subtask. If
// that partial sum later overflows, no single record is left to drop or to write as a dead letter.
//
// Traits are promises of a verb on which the compiler relies, such as "at most one result for each
// record". A contradiction among them is a bug in the verb, and not in the pipeline.

// checkCombiner refuses pre_aggregate if merging partial results may fail, unless the policy is
// on_error: fail for every record that reaches the operator. Records from different sources can
// have different policies. MayFail has the reason why a merge may fail, or is empty.
func (v *verbCompilation) checkCombiner() {
	if c := v.node.Compiled.Combiner; c != nil && c.Enabled && c.MayFail != "" && !v.graph.FailsOnError(v.node) {
		v.errorf(v.args.Get(combine.Option),
			"cannot be used here: %s, and on_error cannot drop or dead-letter one record of a partial result; "+
				"set on_error: fail on this operator, or remove pre_aggregate", c.MayFail)
	}
}

// checkTraits returns an error if the traits contradict the rest of c.
//
// PassesRecords promises unchanged keys, values and headers, which includes the promise of
// PassesValues. OneAtMost promises at most one result for each record, and is defined only for
// verbs with one input. Elements promises that a record gives the same list of results each time it
// is processed, as with flat_map. Such a verb may neither have state nor accept a table as input.
func checkTraits(c *verb.Compiled) error {
	switch t := c.Traits; {
	case t.PassesRecords && !c.PassesValues:
		return errors.New("the trait PassesRecords needs PassesValues")
	case t.Results == verb.OneAtMost && c.TwoInputs != nil:
		return errors.New("the trait OneAtMost needs one input")
	case t.Results == verb.Elements && (c.State != nil || c.Tables != verb.NoTables):
		return errors.New("the trait Elements needs NoTables and no State")
	}
	return nil
}
