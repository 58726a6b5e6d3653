package config

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheDefaultStore(t *testing.T) {
	atLeastOnce := strings.Replace(small, "interval: 2s", "guarantee: at_least_once", 1)
	for name, test := range map[string]struct {
		settings, stored     string
		bounded, inDirectory bool
	}{
		"a new job":                {},
		"a refused start":          {stored: "attempts"},
		"checkpoints":              {stored: "chk-0000000007-run", inDirectory: true},
		"a backup":                 {stored: "savepoints"},
		"a bounded run":            {bounded: true, inDirectory: true},
		"without transactions":     {settings: atLeastOnce, inDirectory: true},
		"an ephemeral instance":    {settings: ephemeral("expect: 3"), stored: "chk-0000000007-run"},
		"an ephemeral bounded run": {settings: ephemeral("expect: 3"), bounded: true},
	} {
		c, dir := parse(t, cmp.Or(test.settings, small)), t.TempDir()
		if err := os.MkdirAll(filepath.Join(dir, c.Job, test.stored), 0o700); err != nil {
			t.Fatal(err)
		}
		want := "kafka://" + c.Job + "-weir-checkpoints"
		if test.inDirectory {
			want = "file://" + dir
		}

		c.Checkpoint.Store = ""
		c.resolveStore(dir, test.bounded)
		if c.Checkpoint.Store != want {
			t.Errorf("%s: the store is %s, want %s", name, c.Checkpoint.Store, want)
		}
	}
}

func TestAnotherJobHasItsOwnDefaultStore(t *testing.T) {
	c, dir := parse(t, small), t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "old", "savepoints"), 0o700); err != nil {
		t.Fatal(err)
	}
	c.Checkpoint.Store = ""
	c.resolveStore(dir, true)
	if old, live := c.StoreOf("old"), c.StoreOf("live"); old != "file://"+dir || live != "kafka://live-weir-checkpoints" {
		t.Errorf("the stores are %s and %s", old, live)
	}
	if parse(t, ephemeral("expect: 3")+sharedStore).HasDefaultStore() {
		t.Error("a store that is set counts as the default")
	}
}
