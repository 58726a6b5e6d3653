package sql

import (
	"compress/gzip"
	"encoding/json"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
)

// readRankings reads a file that writeRankings has written in a release, or for plan version 1.
func readRankings(t *testing.T, path string) (stored storedRankings) {
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()

	text, err := gzip.NewReader(file)
	must(t, err)
	must(t, json.NewDecoder(text).Decode(&stored))
	if len(stored.Checkpoint.InFlight) == 0 {
		t.Fatal("the file has no in-flight records")
	}
	return stored
}

func TestStoredRankingsContinue(t *testing.T) {
	t.Parallel()
	testrun.Slow(t)
	const current = "testdata/rankings-1.json.gz"
	if _, err := os.Stat(current); err != nil && os.Getenv("WEIR_WRITE_STATE") != "" {
		writeRankings(t, current, rankingSettings["plain"]+sameFunction, func(string) bool { return true })
	}
	paths, err := filepath.Glob("testdata/*/rankings-*.json.gz")
	if err != nil || len(paths) == 0 {
		t.Fatal("no files of releases:", err)
	}

	for _, path := range append(paths, current) {
		t.Run(strings.TrimPrefix(path, "testdata/"), func(t *testing.T) {
			t.Parallel()
			stored := readRankings(t, path)
			script := rankingOptions(t, "job.sql", writesNulls+stored.Script, 2) // as the upgrade step says
			file := rankingOptions(t, "job.yaml", stored.Explained, 3)
			t.Run("script", func(t *testing.T) { stored.continueAs(t, script, rankingsStored+12) })
			if strings.Contains(stored.Script, rankingSettings["ttl"]) {
				t.Run("beyond the TTL", func(t *testing.T) { stored.continueAs(t, script, rankingsEnd) })
			}
			t.Run("file", func(t *testing.T) { stored.continueAs(t, file, rankingsStored+15) })
		})
	}
}

const sameFunction = "CREATE FUNCTION same(x BIGINT) RETURNS BIGINT LANGUAGE GO;"

// continueAs compares the restored job with one that reads the whole input, up to the record end.
func (s storedRankings) continueAs(t *testing.T, o offline.Options, end int) {
	whole, err := offline.Start(o)
	must(t, err)
	restored, err := offline.Start(o)
	must(t, err)
	s.wantNoRecomputation(t, restored)

	appendRanked(t, restored, 0, end)
	must(t, restored.Restore(s.Checkpoint, o))
	must(t, restored.Checkpoint(t.Context()))
	must(t, restored.Restart(o))
	appendRanked(t, whole, 0, end)

	for _, job := range []*offline.Job{whole, restored} {
		job.End()
		must(t, job.Commit(t.Context()))
	}
	s.wantRowsOf(t, restored, whole)
}

// wantNoRecomputation makes sure that no backfill hides a wrong conversion.
func (s storedRankings) wantNoRecomputation(t *testing.T, job *offline.Job) {
	before, err := topology.ParseBlueprint([]byte(s.Checkpoint.Blueprint))
	must(t, err)
	before.NoteClocks(s.Checkpoint.Positions)
	for _, transition := range topology.Compare(before, job.Plan().Blueprint(), func(string) bool { return false }) {
		for _, c := range transition.Changes {
			if c.Loses || c.Fate == topology.Computed {
				t.Error(c)
			}
		}
	}
}

func (s storedRankings) wantRowsOf(t *testing.T, restored, whole *offline.Job) {
	for topic, written := range s.Written {
		got, want := maps.Clone(written), compactedTopic(whole, topic)
		for _, r := range restored.Output(topic) {
			got[string(r.Key)] = string(r.Value)
		}
		maps.DeleteFunc(got, func(_, value string) bool { return value == "" })
		for key := range maps.Clone(want) {
			if got[key] == want[key] {
				delete(got, key)
				delete(want, key)
			}
		}
		if len(got)+len(want) > 0 || len(whole.Output(topic)) == 0 {
			t.Errorf("%s has %v in place of %v", topic, got, want)
		}
	}
}

func TestTheWaitingRecordsOfALastRowCountAsItsEntries(t *testing.T) {
	stored := readRankings(t, "testdata/d4beb77/rankings-pruned.json.gz")
	before, err := topology.ParseBlueprint([]byte(stored.Checkpoint.Blueprint))
	must(t, err)

	now := load(t, "job.sql", stored.Script).Graph.Blueprint()
	onlyWaiting := func(step string) bool { return step == "latest-from-last.order" }
	for _, step := range topology.Compare(before, now, func(string) bool { return false }) {
		if step.To == "latest-from-top" && topology.HasEntries(&step, onlyWaiting) {
			return
		}
	}
	t.Error("an edit could drop the records without --drop-state")
}

// From plan 2 on, a top over a table keeps a short row only in the key of its entry.
func TestAStoredRankingOfCountsContinues(t *testing.T) {
	script := ruleScript(nil, dropsRecords, `INSERT INTO counted SELECT k, place, n FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY c, n) place
  FROM (SELECT k, n, COUNT(*) c FROM a WHERE k >= 0 GROUP BY k, n) g) r WHERE place <= 2`)
	records := ruleRecords(rand.New(rand.NewPCG(1, 0)), 120)

	whole, restored := startRuleJob(t, script, offline.Options{}), startRuleJob(t, script, offline.Options{})
	whole.commit(records[:60])
	before := len(whole.Output("counted"))
	restored.send(records)
	must(t, restored.Restore(storedCheckpoint(t, "testdata/rankings-2.json", whole.Job), restored.Options()))

	whole.commit(records[60:])
	restored.commit(nil)
	got, want := map[string]string{}, map[string]string{}
	for _, r := range slices.Concat(whole.Output("counted")[:before], restored.Output("counted")) {
		got[string(r.Key)] = string(r.Value)
	}
	for _, r := range whole.Output("counted") {
		want[string(r.Key)] = string(r.Value)
	}
	if len(restored.Output("counted")) == 0 || !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
