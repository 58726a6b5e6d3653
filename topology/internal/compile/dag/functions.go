package dag

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/weirstream/weir/topology/invoke"
)

// A Go program that embeds Weir can register functions, which a pipeline then calls by name. The
// definitions of the verbs contain those functions, so each registration builds the verbs again.

// WithFunctions returns a registry in which the verbs "process" and "apply" can also run the given
// functions. It does not change r, which may be nil.
func (r *Registry) WithFunctions(functions ...invoke.Function) (*Registry, error) {
	var with Registry
	if r != nil {
		with = *r
		with.functions = slices.Clone(r.functions)
	}
	for _, f := range functions {
		switch {
		case !BranchName.MatchString(f.Name):
			return nil, fmt.Errorf("%q is not a valid function name, expected letters, digits, underscore and dash, "+
				"not starting with a digit", f.Name)
		case f.New == nil:
			return nil, fmt.Errorf("the function %s is nil", f.Name)
		case slices.ContainsFunc(with.functions, func(other invoke.Function) bool { return other.Name == f.Name }):
			return nil, fmt.Errorf("the function %s is registered twice", f.Name)
		}
		with.functions = append(with.functions, f)
	}
	with.all = with.Verbs()
	return &with, nil
}

// BranchName matches the valid names of branches, which are the further outputs of an operator. The
// functions and the destinations that a Go program registers follow the same rule.
var BranchName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_-]*$`)
