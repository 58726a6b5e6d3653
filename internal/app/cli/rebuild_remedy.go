package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/sidecar/upgrade"
)

// remedy describes the rebuild from a savepoint that corrects what r cannot, or returns "". r may be nil.
func (c *rebuildCommand) remedy(r *upgrade.Rebuild) string {
	if r == nil || r.Remedy == nil {
		return ""
	}

	words := slices.Concat([]string{"weir", "rebuild"}, sameJob(c.cmd, c.file), []string{"--from", r.Remedy.Savepoint})
	if len(r.Remedy.Also) > 0 {
		words = append(words, "--also", strings.Join(r.Remedy.Also, ","))
	}
	if len(c.addresses) > 0 {
		words = append(words, "--address", strings.Join(c.addresses, ","))
	}

	limit := "earlier results stay as they are"
	if r.Remedy.BeforeEdit {
		limit = "before the query was edited"
	}
	return fmt.Sprintf("a savepoint can correct %s from %s on (%s): %s", strings.Join(r.Remedy.Topics, " and "),
		r.Remedy.Taken.UTC().Format(time.RFC3339), limit, commandLine(words))
}

// withRemedy adds the remedy to a refusal.
func (c *rebuildCommand) withRemedy(r *upgrade.Rebuild, refusal error) error {
	if remedy := c.remedy(r); remedy != "" {
		return fmt.Errorf("%w\nweir: %s", refusal, remedy)
	}
	return refusal
}
