package cli

import (
	"fmt"
	"runtime"

	"github.com/spf13/cobra"
)

// build tells what this binary was built from.
type build struct {
	Version string `json:"version"`
	Commit  string `json:"commit"`
	Go      string `json:"go"`
}

// String is what weir version prints.
func (b build) String() string {
	return fmt.Sprintf("weir %s (commit %s, %s)", b.Version, b.Commit, b.Go)
}

func (p Program) build() build {
	return build{Version: p.Version, Commit: p.Commit, Go: runtime.Version()}
}

func newVersion() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Show version and commit",
		Example: "  weir version --output json",
		Args:    arguments(cobra.NoArgs),
	}
	var output *string
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		b := programOf(cmd.Context()).build()
		if *output == "json" {
			return writeJSON(cmd.OutOrStdout(), b)
		}
		_, err := fmt.Fprintln(cmd.OutOrStdout(), b)
		return err
	}
	output = outputFlag(cmd, "text", "json")
	return cmd
}
