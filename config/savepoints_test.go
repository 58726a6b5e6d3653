package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestSavepointMistakes(t *testing.T) {
	for section, want := range map[string]string{
		`{keep: 24}`:                       "savepoints.every: is missing",
		`{every: 10ms}`:                    "savepoints.every: 10ms is too small",
		`{every: 1h, keep: 0}`:             "savepoints.keep: 0 is too small",
		`{every: 1d, max_age: 1h}`:         "savepoints.max_age: 1h is less than savepoints.every",
		`{every: 1h, store: /backups}`:     `savepoints.store: "/backups" is no store`,
		`{every: 1h, store: "s3://Bad/x"}`: `savepoints.store: "Bad" is no name of a bucket`,
		"{every: 1h, store: \"s3://backups\"}\ncheckpoint: {s3: {endpoint: host}}": "checkpoint.s3.endpoint",
	} {
		if got := fmt.Sprint(faults(t, counting+"savepoints: "+section+"\n")); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", section, got, want)
		}
	}
}

func TestCredentialsInAURLAreNotRepeated(t *testing.T) {
	for _, section := range []string{
		`checkpoint: {store: "s3://key:HUSH@bucket/x"}`, `checkpoint: {store: "s3://key:a/HUSH@bucket"}`,
		`checkpoint: {store: "https://key:HUSH@host"}`,
		`checkpoint: {store: "s3://bucket", s3: {endpoint: "https://key:HUSH@host"}}`,
		`savepoints: {every: 1h, store: "s3://key:HUSH@bucket"}`,
	} {
		if got := fmt.Sprint(faults(t, counting+section+"\n")); strings.Contains(got, "HUSH") ||
			!strings.Contains(got, "has a user name or a password") {
			t.Errorf("%s: got %s", section, got)
		}
	}
}

func TestScheduledSavepointsTakeMemoryFromTheCache(t *testing.T) {
	const limit = 1 << 30
	without, with := parse(t, counting), parse(t, counting+"savepoints: {every: 1h}\n")
	if got := with.MemoryNeeded() - without.MemoryNeeded(); got < savepointMemory {
		t.Errorf("the schedule adds %s to the memory needed", got)
	}
	if with.CacheWithin(limit) >= without.CacheWithin(limit) {
		t.Error("the cache leaves no room for a savepoint")
	}
}

func TestATrialRunMakesNoBackups(t *testing.T) {
	l, err := LoadLocal(writePipeline(t, counting+"savepoints: {every: 1h, store: \"s3://backups\"}\n"))
	if err != nil {
		t.Fatal(err)
	}
	if s := parse(t, string(l.File)).Savepoints; s.Every != 0 || s.Store != "" {
		t.Errorf("a trial run has %+v", s)
	}
}
