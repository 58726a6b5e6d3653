package sql

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

// siblingTables declares the sinks of further queries.
const siblingTables = `CREATE TABLE sibling (k BIGINT PRIMARY KEY NOT ENFORCED, v BIGINT) ` + upserts + `'sibling');
CREATE TABLE third (k BIGINT PRIMARY KEY NOT ENFORCED, v BIGINT) ` + upserts + `'third');`

// viewClauses make a view that joins the tables of bank and selects all columns, and its readers.
var viewClauses = []string{
	"CREATE VIEW wide AS SELECT a.*, CONCAT('n', CAST(a.owner AS STRING)) AS nick, o.tier, o.label, t.tier AS far",
	"FROM (SELECT * FROM accounts [|WHERE id <> 2]) a [||LEFT] JOIN " +
		"(SELECT *, CONCAT('t', CAST(tier AS STRING)) AS label FROM owners) o " +
		"ON [o.id = a.owner|o.id = a.owner|o.id = a.id|o.tier = a.owner]",
	"[|LEFT] JOIN owners t ON t.id = [a.id|a.id|o.tier]",
	"[|||WHERE a.balance > 1000];",
	"CREATE VIEW chosen AS SELECT * FROM wide [|WHERE balance > [2000|5000]|WHERE tier > [0|1]|WHERE far < 3];",
	"[|||INSERT INTO sibling SELECT [tier|far|owner], [COUNT(*)|SUM(balance)] FROM [wide|chosen] GROUP BY 1;]",
	"[|||INSERT INTO third SELECT owner, n FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY owner ORDER BY n) AS rn " +
		"FROM (SELECT owner, [balance|COALESCE(far, 0)|CHAR_LENGTH(label)] AS n FROM [wide|chosen])) WHERE rn = 1;]",
	"SELECT [COALESCE(tier, 9)|COALESCE(far, 9)|owner|id], " +
		"[SUM(balance)|COUNT(*)|COUNT(DISTINCT label)|COUNT(DISTINCT nick)|MAX(far)]",
	"FROM chosen [|WHERE owner < 6|WHERE label <> 't2'|WHERE tier IS NULL] GROUP BY 1",
}

func randomView(random *rand.Rand) (clauses []string) {
	for _, clause := range viewClauses {
		clauses = append(clauses, spellOut(random, clause))
	}
	return clauses
}

// omits reports whether a join of the job drops columns, and whether one skips rows.
func (b *bankJob) omits() (columns, rows bool) {
	_, rows = b.starRules()
	return slices.ContainsFunc(b.Shortcuts(), func(id string) bool { return strings.HasSuffix(id, " pruned") }), rows
}

// Most edits change the readers of the view, and leave its joins as they are.
func TestRandomViewsOfJoinsKeepTheirRowsThroughEdits(t *testing.T) {
	t.Parallel()
	var anyColumns, anyRows bool
	for seed := range testrun.Seeds(t, 16) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			job := newBank(t, seed)
			job.captures = seed%2 == 0
			clauses := randomView(job.random)
			script := func() string {
				t.Log(clauses)
				return job.withConnectors(bankScript(writesNulls + siblingTables + strings.Join(clauses, " ")))
			}
			job.start(script())
			columns, rows := job.omits()
			anyColumns, anyRows = anyColumns || columns, anyRows || rows
			job.feed(30)
			job.commit()

			for range 1 + seed%4 {
				job.feedWithCrashes()
				i := max(job.random.IntN(len(clauses)), job.random.IntN(len(clauses)))
				// To remove a query would need consent.
				if next := randomView(job.random)[i]; next != "" || !strings.HasPrefix(clauses[i], "INSERT") {
					clauses[i] = next
				}
				if job.HasInFlight() {
					job.commit()
				}
				_, err := job.edit(script())
				must(t, err)
				job.stumble()
			}
			job.feed(10)
			job.expectRowsOf(rulesOff+script(), "sibling", "third")
		})
	}
	if (!anyColumns || !anyRows) && !testing.Short() {
		t.Errorf("a join has dropped columns: %t; a join has skipped rows: %t", anyColumns, anyRows)
	}
}

const wideView = `CREATE VIEW wide AS SELECT a.*, o.tier, o.label FROM accounts a
JOIN (SELECT *, CONCAT('label-', CAST(tier AS STRING)) AS label FROM owners) o ON o.id = a.owner;
SELECT tier, COUNT(*) FROM wide WHERE id > 8 GROUP BY tier`

func TestAJoinInAViewStoresOnlyWhatItsReaderNeeds(t *testing.T) {
	stored := func(settings string) (labels, results int) {
		job := newBank(t, 1)
		job.start(settings + bankScript(wideView))
		job.feed(40)
		job.commit()
		for _, entries := range job.State() {
			for _, e := range entries {
				labels += bytes.Count(e.Value, []byte("label-"))
			}
		}
		job.expectRowsOf(rulesOff + bankScript(wideView))
		// A star has an entry in its table of results for each row that reaches the join. Separate
		// joins have that entry in their stage Merge.
		return labels, max(len(job.State()["wide-join-o.rows"]), len(job.State()["wide-join-o.merge"]))
	}

	labels, results := stored("")
	allLabels, allResults := stored(rulesOff)
	if labels > 0 || allLabels == 0 || results == 0 || results >= allResults {
		t.Errorf("the state has %d of %d labels, and %d of %d results", labels, allLabels, results, allResults)
	}
}

// A further query of the view would recompute the join, and so give each row of this one a new time.
func TestAJoinInAViewStaysWholeIfARecomputationWouldChangeResults(t *testing.T) {
	view, _, _ := strings.Cut(wideView, ";")
	job := newBank(t, 1)
	job.start(bankScript(view + "; SELECT tier, COUNT(*) + UNIX_TIMESTAMP() FROM wide WHERE id > 8 GROUP BY tier"))
	if columns, rows := job.omits(); columns || rows {
		t.Errorf("the job has the shortcuts %q", job.Shortcuts())
	}
}

// The balance is never read, but a row whose balance is no number still fails.
func TestAnUnusedColumnOfAJoinKeepsItsErrors(t *testing.T) {
	job := newBank(t, 1)
	job.start(bankScript(wideView))
	if columns, _ := job.omits(); !columns {
		t.Fatalf("the job has only the shortcuts %q", job.Shortcuts())
	}
	job.sendsBadRows = true
	job.feed(40)
	if err := job.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), "balance") {
		t.Errorf("got %v", err)
	}
}

// The first edit gives the job a property with which the join would have stayed whole. The second
// needs the columns and the rows that it has dropped.
func TestANarrowJoinRefusesNoFurtherEdit(t *testing.T) {
	testrun.Slow(t)
	const clock = ", at_ms TIMESTAMP(3), WATERMARK FOR at_ms AS at_ms)"
	const reader = "INSERT INTO sibling SELECT owner, SUM(balance) FROM wide GROUP BY owner;"
	script := strings.NewReplacer("balance INT)", "balance INT"+clock, "tier INT)", "tier INT"+clock).
		Replace(bankScript(siblingTables + wideView))
	for name, first := range map[string]string{
		"no edit":       script,
		"no rules":      rulesOff + script,
		"a TTL":         strings.Replace(script, "'0'", "'1 d'", 1),
		"order of time": "SET 'weir.order' = 'time';" + script,
		"a ranking": script + "; INSERT INTO third SELECT tier, balance FROM (SELECT *, ROW_NUMBER() OVER " +
			"(PARTITION BY tier ORDER BY balance) AS rn FROM wide) WHERE rn = 1",
		"any key":  script + "; INSERT INTO third SELECT tier, balance FROM wide",
		"the time": script + "; INSERT INTO third SELECT id, UNIX_TIMESTAMP() FROM wide",
	} {
		t.Run(name, func(t *testing.T) {
			second := first + ";" + reader
			for _, settings := range []string{rulesOff, ""} {
				job := newBank(t, 1)
				job.start(settings + script)
				for _, edited := range []string{first, second} {
					job.feed(20)
					job.commit()
					_, err := job.edit(settings + edited)
					must(t, err)
				}
				job.feed(20)
				job.expectRowsOf(rulesOff+second, "sibling")
			}
		})
	}
}

// A backfill of the join could delete the rows of the second INSERT, so the join stays narrow.
func TestANarrowJoinIsNotComputedIntoASharedTopic(t *testing.T) {
	script := bankScript(siblingTables + wideView)
	shared := script + "; INSERT INTO res SELECT id + 100, tier FROM owners"
	job := newBank(t, 1)
	job.start(script)
	job.feed(20)
	job.commit()
	_, err := job.edit(shared)
	must(t, err)
	job.feed(20)
	job.commit()

	_, err = job.edit(shared + "; INSERT INTO sibling SELECT owner, SUM(balance) FROM wide GROUP BY owner")
	if err == nil || !strings.Contains(err.Error(), "that another input has written to the topic res") {
		t.Errorf("got %v, want a refusal", err)
	}
}
