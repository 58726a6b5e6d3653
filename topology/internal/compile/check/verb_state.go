package check

import (
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/verb"
)

// A checkpoint must tell a later pipeline what its state means. For each operator, it stores the
// verb's own description as JSON, and the arguments that must not change, such as the size of a
// window. A description that does not survive JSON would break the first restore, so this file
// tries the round trip at compile time.
//
// ../doc.go defines "blueprint".

// describeState checks the state of the operator and prepares its part of the blueprint.
func (v *verbCompilation) describeState() (err error) {
	node, state := v.node, v.node.Compiled.State
	// These are the key-value tables of the state store, and not streams of changes.
	node.Tables = state.Tables()
	if err := verb.CheckTables(node.Tables); err != nil {
		return err
	}
	node.Stored.Args = map[string]string{}
	// Fixed collects the arguments that the verb does not declare as changeable.
	args.Fixed(node.Stored.Args, "", v.args, v.definition.Properties())
	// The state of the verb aggregate (LayoutVerb) has a field of its own in the blueprint, and
	// needs no JSON here.
	if layout, ok := state.(*aggregate.Layout); ok && node.Verb == dag.LayoutVerb {
		node.State = layout
		return nil
	}
	if node.Stored.Spec, err = json.Marshal(state); err != nil {
		return err
	}
	decoded, err := dag.DecodeState(v.definition, node.Compiled.StateKind, node.Stored.Spec)
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(decoded, state) {
		return fmt.Errorf("its State %#v reads back from JSON as %#v, "+
			"expected a pointer to a struct with exported fields", state, decoded)
	}
	// Unless the verb reads values only through its expressions, it may store whole input values.
	// Its state then depends on their format and columns.
	if !node.Compiled.OnlyExpressions {
		node.Stored.Args[dag.InputArg] = node.In.String()
	}
	// The state also depends on the filters and maps since the input's table, because old rows pass
	// them again when they are taken back.
	if does := v.graph.Merged(node.Inputs()).DescribeTables(); does != "" {
		node.Stored.Args[dag.TableArg] = does
	}
	return nil
}
