// Package edittest checks that the working tree accepts each edit of a job that a release accepts.
// It runs "weir plan NEW --against OLD" with both versions. That command needs no brokers and reads
// no stored state.
package edittest

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/weirstream/weir/app/cli"
	"github.com/weirstream/weir/tests/history"
	"github.com/weirstream/weir/topology"
)

// release is the commit of the released binary with which the working tree is compared.
const release = "d4beb77"

// The exit statuses of weir plan. A release exits with invalid if a file uses a feature that was
// added later.
const (
	accepted = 0
	invalid  = 2
	refused  = 3
)

// controlEvery sets the size of a control sample: every fourth edit that the working tree accepts
// is also given to the release. See Compare for the purpose.
const controlEvery = 4

// Edit has the text of a script or pipeline file before and after a change.
type Edit struct{ Before, Now string }

// Compare fails the test for each edit that only the release accepts, except for added aggregates.
// The texts are those of files with the given extension.
//
// A release that rejects every file would prove nothing. So the working tree must accept a third of
// the edits, and the release a third of a sample of those.
func Compare(t *testing.T, extension string, edits []Edit) {
	t.Helper()
	binary, err := history.Build(release)
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	// kept counts the edits that the working tree accepts. controls counts those of them that the
	// release has judged too, and keptByBoth those that it has accepted.
	var kept, controls, keptByBoth int
	for i, edit := range edits {
		before := write(t, filepath.Join(dir, "before"+extension), edit.Before)
		now := write(t, filepath.Join(dir, "now"+extension), edit.Now)
		args := []string{"plan", now, "--against", before}

		var plan bytes.Buffer
		status := cli.Run(t.Context(), cli.Program{}, args, &plan, &plan)
		if status == refused {
			if !onlyAddsAggregates(t, args) && accepts(t, binary, args) {
				t.Errorf("only %s accepts edit %d, from\n%s\nto\n%s\n%s", release, i, edit.Before, edit.Now, &plan)
			}
			continue
		}
		if status != accepted {
			t.Fatalf("no verdict on edit %d, from\n%s\nto\n%s\n%s", i, edit.Before, edit.Now, &plan)
		}

		if kept%controlEvery == 0 {
			controls++
			if accepts(t, binary, args) {
				keptByBoth++
			}
		}
		kept++
	}

	t.Logf("%d of %d edits are accepted; %s accepts %d of a sample of %d", kept, len(edits), release, keptByBoth, controls)
	if 3*kept < len(edits) || 3*keptByBoth < controls {
		t.Error("too few edits are accepted by both versions")
	}
}

// onlyAddsAggregates reports whether the working tree refuses an edit only because an added aggregate
// would lack the earlier records. That needs a consent, which the release has not asked for.
func onlyAddsAggregates(t *testing.T, args []string) bool {
	t.Helper()
	var out bytes.Buffer
	cli.Run(t.Context(), cli.Program{}, append(slices.Clip(args), "--output=json"), &out, io.Discard)
	var plan struct {
		Changes []topology.Change `json:"changes"`
	}
	if json.Unmarshal(out.Bytes(), &plan) != nil {
		return false // some refusals have no plan
	}

	adds := false
	for _, c := range plan.Changes {
		if c.Loses || c.Rekeys || c.Nulls && !c.Partial {
			return false
		}
		adds = adds || c.Partial
	}
	return adds
}

func write(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// accepts reports whether the released binary accepts the edit in args. A file that it finds
// invalid counts as refused. Any other failure of the binary fails the test.
func accepts(t *testing.T, binary string, args []string) bool {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), binary, args...).CombinedOutput()
	if err == nil {
		return true
	}

	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != refused && exit.ExitCode() != invalid {
		t.Fatalf("%s gives no verdict: %v\n%s", release, err, out)
	}
	return false
}
