package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
)

// A sink needs no step for its key if a join makes its columns equal to the key of the query.
func TestEqualColumnsServeAsTheKeyOfASink(t *testing.T) {
	const (
		pairs = "SELECT y.m p, x.k, x.n FROM a x JOIN b y ON x.k = y.m"
		best  = " QUALIFY ROW_NUMBER() OVER (PARTITION BY x.k ORDER BY x.n DESC) = 1"
	)

	for query, equal := range map[string]bool{
		pairs + best:                true,
		pairs + " AND $NEAR" + best: true,
		"SELECT z.m p, x.n FROM a x, b y, b z WHERE x.k = y.n AND y.n = z.m" + best: true,
		"SELECT p, SUM(n) n FROM (" + pairs + ") x GROUP BY k, p":                   true,
		"SELECT p, SUM(n) n FROM (" + pairs + ") x GROUP BY CUBE (k, p)":            false,
		strings.Replace(pairs, "JOIN", "LEFT JOIN", 1) + " AND $NEAR" + best:        false,
		pairs + " + 1" + best:          false,
		pairs + " OR x.n = y.n" + best: false,
		"WITH v AS (" + pairs + ") SELECT y.p, x.n FROM v x JOIN v y ON x.n = y.n" + best: false,
		"SELECT p, n FROM (" + pairs + " UNION ALL SELECT m, k, n FROM a) x" + best:       false,
	} {
		random := rand.New(rand.NewPCG(1, 0))
		start := func(key string, o offline.Options) (job ruleJob, hasStep bool) {
			insert := fmt.Sprintf("INSERT INTO counted SELECT %s, 0, n FROM (%s) u", key, query)
			job = startRuleJob(t, ruleScript(nil, dropsRecords, insert), o)
			return job, job.Plan().Blueprint().Operator("counted-by-key-last") != nil
		}

		job, hasStep := start("p", offline.Options{Random: random, Subtasks: 2})
		if hasStep == equal {
			t.Errorf("%s: the step for the key exists: %t", query, hasStep)
		}
		if !equal {
			continue
		}

		plain, _ := start("p * 1", offline.Options{})
		for part := range slices.Chunk(ruleRecords(random, 60), 20) {
			plain.send(part)
			job.send(part)
			job.crash()
		}
		wantRuleRows(t, job.finish(), plain.finish())

		if got, want := compactedTopic(job.Job, "counted"), compactedTopic(plain.Job, "counted"); len(want) == 0 ||
			fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: got %v, want %v and some rows", query, got, want)
		}
	}
}
