package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/topology"
)

// This file has the option handling that weir rebuild and weir rollback share. Both are repairs:
// the job reads input again, and corrects its outputs.

// allOutputs is the value of --also that selects all output topics.
const allOutputs = "all"

// alsoFlag adds the flag by which weir rebuild and weir rollback include unchanged queries.
func alsoFlag(cmd *cobra.Command, topics *[]string) {
	cmd.Flags().StringSliceVar(topics, "also", nil,
		"output topics to repair although their queries are unchanged, or "+allOutputs)
}

// includedTopics checks the values of --also, and returns their topics.
func (r *rollCommand) includedTopics(values []string) ([]string, error) {
	topics := r.conf.Graph.Outputs(nil)
	if err := checkChoices("also", values, slices.Concat(topics, []string{allOutputs})); err != nil {
		return nil, err
	}
	if slices.Contains(values, allOutputs) {
		return topics, nil
	}
	return values, nil
}

// checkChoices fails if a flag has a value that is not known.
func checkChoices(flag string, values, known []string) error {
	for _, value := range values {
		if !slices.Contains(known, value) {
			return fmt.Errorf("--%s %q: expected %s", flag, value, strings.Join(known, ", "))
		}
	}
	return nil
}

// replayExceptions lists the parts of the pipeline that can end with another last row for a key if
// they get the same input again. The argument without names output topics whose queries are left
// out. It implements upgrade.Exceptions.
func (r *rollCommand) replayExceptions(without []string) []topology.Exception {
	return inWordsOfScript(r.conf, topology.ReplayExceptionsWithout(r.conf.Graph, r.conf.Spec, without))
}
