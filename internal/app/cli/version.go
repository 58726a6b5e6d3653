package cli

import (
	"cmp"
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"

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

// modulePath is Weir's module, which is a dependency if a user's program embeds Weir.
const modulePath = "github.com/weirstream/weir"

// withBuildInfo fills in what the linker has not set from the build information of the Go tool.
func (p Program) withBuildInfo() Program {
	if info, ok := debug.ReadBuildInfo(); ok {
		version, commit := weirVersion(info)
		p.Version, p.Commit = cmp.Or(p.Version, version), cmp.Or(p.Commit, commit)
	}
	p.Version, p.Commit = cmp.Or(p.Version, "unknown"), cmp.Or(p.Commit, "unknown")
	return p
}

// pseudoVersion matches the end of a Go pseudo-version: a time and the start of a commit hash.
var pseudoVersion = regexp.MustCompile(`\d{14}-([0-9a-f]{12})$`)

// weirVersion returns the version of Weir's module, and its commit if that is known. A binary from
// "go install" has no version control information, but its pseudo-version names the commit.
func weirVersion(info *debug.BuildInfo) (version, commit string) {
	version = info.Main.Version
	if i := slices.IndexFunc(info.Deps, func(m *debug.Module) bool { return m.Path == modulePath }); i >= 0 {
		version = info.Deps[i].Version
	} else if i := slices.IndexFunc(info.Settings,
		func(s debug.BuildSetting) bool { return s.Key == "vcs.revision" }); i >= 0 {
		return version, info.Settings[i].Value
	}
	if m := pseudoVersion.FindStringSubmatch(version); m != nil {
		commit = m[1]
	}
	return version, commit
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
