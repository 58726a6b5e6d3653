package cli

import (
	"strings"
	"testing"
)

func TestAMisspeltCommandGetsASuggestion(t *testing.T) {
	for typed, want := range map[string]string{"stauts": "status", "savepoint craete": "create"} {
		status, _, errOut := weir(t, strings.Fields(typed)...)
		_, suggested, _ := strings.Cut(errOut, "did you mean")
		if status != 2 || !strings.Contains(suggested, want) {
			t.Errorf("weir %s: status %d, %s", typed, status, errOut)
		}
	}
}

func TestEachCommandHasAGroup(t *testing.T) {
	for _, cmd := range newRoot(Program{}).Commands() {
		if cmd.GroupID == "" && cmd.Name() != "version" {
			t.Errorf("%s has no group", cmd.Name())
		}
	}
}

func TestFlagsFitTheTerminal(t *testing.T) {
	const width = 100
	root := newRoot(Program{})
	wrapFlags(root, width)
	run, _, _ := root.Find([]string{"run"})
	_, flags, found := strings.Cut(run.UsageString(), "Flags:")
	if !found {
		t.Fatal("weir run shows no flags")
	}
	for line := range strings.SplitSeq(flags, "\n") {
		if len(line) > width {
			t.Errorf("too long: %s", line)
		}
	}
}
