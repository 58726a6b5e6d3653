package cli

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/sidecar"
)

// editedCopy writes text to a new file. replace are pairs of old and new text.
func editedCopy(t *testing.T, text string, replace ...string) string {
	t.Helper()
	for pair := range slices.Chunk(replace, 2) {
		if !strings.Contains(text, pair[0]) {
			t.Fatalf("the pipeline lacks %q", pair[0])
		}
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	file := filepath.Join(t.TempDir(), "pipeline.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestPlanAgainstAFileAgreesWithItsCheckpoint(t *testing.T) {
	for _, key := range []string{"topic", "topic_pattern"} {
		t.Run(key, func(t *testing.T) {
			r := newRig(t)
			source := "in: {" + key + ":"
			old := r.file("in: {topic:", source)
			r.produce(100)
			r.start("run", old)
			r.awaitCopies()
			text, err := os.ReadFile(old)
			if err = cmp.Or(err, r.instance.Stop(20*time.Second)); err != nil {
				t.Fatal(err)
			}
			for _, c := range []struct {
				status int
				edit   []string
			}{
				{exitFine, nil},
				{exitDecide, []string{"count()}", "count(), v: last(key)}", ", format: int64", ""}},
				{exitFine, []string{"  count: {", "  n: {previously: count, ", "from: count", "from: n"}},
				{exitFine, []string{"-in}", "-in, time: {disorder: 1s}}"}},
				{exitFine, []string{source, "in: {topic:"}},
				{exitFine, []string{source, "in: {topic_pattern:", "-in}", "-in.*}"}},
				{exitDecide, []string{"  count: {", "  n: {", "from: count", "from: n"}},
				{exitDecide, []string{"key: key", "key: upper(key)"}},
				{exitDecide, []string{"-in}", "-in, table: true}"}},
				{exitDecide, []string{source, "in: {topic:", "-in}", "-other}"}},
				{exitDecide, []string{"  in: {", "  b: {", "from: in", "from: b"}},
				{exitDecide, []string{source, "b: {topic:", "from: in", "from: b"}},
				{exitFailed, []string{"job: ", "job: other-"}},
			} {
				file := editedCopy(t, string(text), c.edit...)
				var got [2]sidecar.Comparison
				for i, against := range []string{"checkpoint", old} {
					status, out, errOut := weir(t, "plan", file, "--against", against, "-o", "json")
					if status != c.status || status != exitFailed && json.Unmarshal([]byte(out), &got[i]) != nil {
						t.Errorf("%q against %s: status %d, want %d\n%s%s", c.edit, against, status, c.status, out, errOut)
					}
				}
				if !slices.Equal(got[0].Changes, got[1].Changes) {
					t.Errorf("%q:\ncheckpoint: %v\n      file: %v", c.edit, got[0].Changes, got[1].Changes)
				}
			}
		})
	}
}

// The variables and the secret file of this pipeline do not exist.
const reviewedPipeline = `version: 1
job: j
kafka:
  brokers: ["${UNSET_BROKERS}"]
  sasl: {mechanism: PLAIN, username: u, password_file: absent-password}
checkpoint: {store: "${UNSET_STORE}"}
sources:
  a: {topic_pattern: 'a-.*', format: json, time: {disorder: 1s}, on_late: drop}
operators:
  w: {from: a, key: k, window: {size: 1h}, aggregate: {n: count()}}
sinks:
  out:
    from: w
    topic: out
    deliver: {url: "http://127.0.0.1:1/", headers: {Authorization: "${UNSET_TOKEN}"}}
`

func TestPlanAgainstAFileNeedsNoDeployment(t *testing.T) {
	old := editedCopy(t, reviewedPipeline)
	const second = "sources:\n  b: {topic: b, format: json, time: {disorder: 1s}, on_late: drop}"
	for _, c := range []struct {
		status int
		says   string
		edit   []string
	}{
		{exitFine, "deliver:out kept", nil},
		{exitFine, "Every operator with state has entries", nil},
		{exitFine, "The new pattern of source a matches", []string{"a-.*", "b-.*"}},
		{exitFine, "The changed checkpoint.store", []string{"${UNSET_STORE}", "file:///absent"}},
		{exitFine, "WARNING b: its added input starts at", []string{"sources:", second, "from: a", "from: [a, b]"}},
		{exitDecide, "--drop-state=w@ID would", []string{"1h", "2h"}},
		{exitFine, "topic out loses its destination", []string{"deliver:", "#"}},
		{exitDecide, "--accept-loss=b@ID would", []string{"  a: {", "  b: {", "from: a", "from: b"}},
		{exitUsage, "UNSET_SIZE", []string{"1h", `"${UNSET_SIZE}"`}},
		{exitUsage, "brokrs", []string{"brokers", "brokrs"}},
	} {
		status, out, errOut := weir(t, "plan", editedCopy(t, reviewedPipeline, c.edit...), "--against", old)
		if status != c.status || !strings.Contains(squeezed(out+errOut), c.says) {
			t.Errorf("%q: status %d, want %d with %q:\n%s%s", c.edit, status, c.status, c.says, out, errOut)
		}
	}
	broken := editedCopy(t, reviewedPipeline, "count()", "cuont()")
	shows(t, broken+":10:", "plan", old, "--against", broken)
}

func TestPlanWarnsAboutAnEmptyAgainst(t *testing.T) {
	_, _, errOut := weir(t, "plan", editedCopy(t, reviewedPipeline), "--against", "")
	if !strings.Contains(errOut, "nothing is compared") {
		t.Errorf("there is no warning in %q", errOut)
	}
}

func TestPlanNamesASinkThatBeginsToNet(t *testing.T) {
	const pipeline = `{version: 1, job: j, sources: {s: {topic: s, format: json, table: true}},
  operators: {sums: {from: s, key: k, aggregate: {n: count()}}}, sinks: {o: {from: sums, topic: o}}}`
	old := editedCopy(t, pipeline, "topic: o", "topic: o, emit: every_update")

	status, out, errOut := weir(t, "plan", editedCopy(t, pipeline), "--against", old)
	if status != exitFine || !strings.Contains(out, "begin to write net changes: o.") {
		t.Errorf("status %d\n%s%s", status, out, errOut)
	}
}
