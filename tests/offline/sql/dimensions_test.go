package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
)

// snowflakeClauses make a query over bank. Most of its keys come from an earlier dimension.
var snowflakeClauses = []string{
	"SELECT a.owner AS k, SUM(a.balance + COALESCE([t.tier|t.id|t.tier + o.tier], 7)) AS v",
	"FROM accounts a [||LEFT] JOIN owners o ON o.id = a.owner [|||AND o.tier <> a.id]",
	"[|[|LEFT] JOIN accounts s ON s.id = [a.id|a.owner|o.id] [|AND s.owner <> o.tier]]",
	"[|LEFT] JOIN owners t ON t.id = [o.tier|o.tier|o.tier|o.id|a.owner|COALESCE(o.tier, 1)] [||AND t.tier < a.id]",
	"[|[|LEFT] JOIN blocked b ON b.id = [t.tier|o.tier]]",
	"[|WHERE a.balance > [2000|4000] [|AND a.id <> 3|AND t.tier > 0|OR t.tier IS NULL]|WHERE a.owner < 5]",
	"GROUP BY a.owner",
}

func randomSnowflake(random *rand.Rand) (clauses []string) {
	for _, clause := range snowflakeClauses {
		clauses = append(clauses, spellOut(random, clause))
	}
	return clauses
}

// starRules reports which of the two rules for joins by primary keys the job has taken.
func (b *bankJob) starRules() (dimensionsFirst, filterFact bool) {
	skipsRows := func(id string) bool { return strings.Contains(id, `"unless"`) }
	return b.Plan().Features()[topology.FeatureJoinOrder] != nil, slices.ContainsFunc(b.Shortcuts(), skipsRows)
}

// Each edit changes one clause. Half of the jobs read change events.
func TestRandomSnowflakesKeepTheirRowsThroughEdits(t *testing.T) {
	t.Parallel()
	var anyMoved, anyFiltered bool
	for seed := range testrun.Seeds(t, 20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			job := newBank(t, seed)
			job.captures = seed%2 == 0
			clauses := randomSnowflake(job.random)
			script := func() string {
				t.Log(clauses)
				const storesBlocked = "INSERT INTO all_owners SELECT * FROM blocked;"
				return job.withConnectors(bankScript(storesBlocked + strings.Join(clauses, " ")))
			}
			job.start(script())
			moved, filtered := job.starRules()
			anyMoved, anyFiltered = anyMoved || moved, anyFiltered || filtered
			job.feed(30)
			job.commit()

			for range seed % 5 {
				i := job.random.IntN(len(clauses) - 1)
				clauses[i] = randomSnowflake(job.random)[i]
				_, err := job.edit(script())
				must(t, err)
				job.stumble()
			}
			job.feed(10)
			job.expectRowsOf(rulesOff + script())
		})
	}
	if (!anyMoved || !anyFiltered) && !testing.Short() {
		t.Errorf("a join has moved: %t; a fact was filtered: %t", anyMoved, anyFiltered)
	}
}

const snowflake = "SELECT t.tier, SUM(a.balance) FROM accounts a JOIN owners o ON o.id = a.owner " +
	"JOIN owners t ON t.id = o.tier WHERE a.balance > 3000 GROUP BY t.tier"

func TestWhichSnowflakesTakeFewerSteps(t *testing.T) {
	using := []string{
		"owners o ON o.id = a.owner", "(SELECT id AS owner, tier FROM owners) o USING (owner)",
		"SUM(", "SUM(owner + a.owner + ",
	}
	const sums = "(SELECT payer AS id, MAX(amount) AS tier FROM payments GROUP BY payer)"
	const groups = "(SELECT owner AS id, MAX(id) AS owner, SUM(balance) AS balance FROM accounts GROUP BY owner) a"
	const ranking = "QUALIFY ROW_NUMBER() OVER (PARTITION BY t.tier ORDER BY a.balance) = 1"
	for name, c := range map[string]struct {
		edit           []string
		moves, filters bool
	}{
		"inner joins":              {nil, true, true},
		"left joins":               {[]string{"JOIN", "LEFT JOIN"}, true, true},
		"USING":                    {using, true, true},
		"inner behind left":        {[]string{"a JOIN", "a LEFT JOIN"}, false, true},
		"a key of the fact":        {[]string{"= o.tier", "= a.id"}, false, true},
		"a key that is never null": {[]string{"= o.tier", "= COALESCE(o.tier, 1)"}, false, true},
		"a key that can fail":      {[]string{"= o.tier", "= 6 / o.tier"}, false, false},
		"ON that can fail":         {[]string{"= a.owner", "= a.owner AND 6 / o.tier > 1"}, false, false},
		"WHERE that can fail":      {[]string{"WHERE", "WHERE 6 / o.tier > 1 AND"}, true, false},
		"no group":                 {[]string{"t.tier, SUM(a.balance)", "a.id, t.tier", "GROUP BY t.tier", ""}, false, false},
		"a ranking":                {[]string{"SUM", "", "GROUP BY t.tier", ranking}, true, true},
		"groups as facts":          {[]string{"SUM", "", "GROUP BY t.tier", ranking, "accounts a", groups}, false, true},
		"a ranking with the time":  {[]string{"SUM(", "UNIX_TIMESTAMP() + (", "GROUP BY t.tier", ranking}, false, false},
		"the last row wins":        {[]string{"SUM", "", "GROUP BY t.tier", ""}, false, false},
		"a table from a stream":    {[]string{"owners t", sums + " t"}, false, false},
		"a shared topic":           {[]string{"SELECT", "INSERT INTO res SELECT * FROM owners; SELECT"}, false, false},
	} {
		job := newBank(t, 0)
		job.start(bankScript(strings.NewReplacer(c.edit...).Replace(snowflake)))
		if moves, filters := job.starRules(); moves != c.moves || filters != c.filters {
			t.Errorf("%s: a join moves: %t; the fact is filtered: %t", name, moves, filters)
		}
	}
}

// A job that starts without the rules has the plan of the releases.
func TestASnowflakeKeepsThePlanOfItsState(t *testing.T) {
	testrun.Slow(t)
	const clock = ", at_ms TIMESTAMP(3), WATERMARK FOR at_ms AS at_ms)"
	script := strings.NewReplacer("balance INT)", "balance INT"+clock, "tier INT)", "tier INT"+clock).
		Replace(bankScript(snowflake))
	for name, edited := range map[string]string{
		"no edit":        script,
		"no rules":       rulesOff + script,
		"a TTL":          strings.Replace(script, "'0'", "'1 d'", 1),
		"order of time":  "SET 'weir.order' = 'time';" + script,
		"a shared topic": script + "; INSERT INTO res SELECT id + 10, tier FROM owners",
	} {
		for _, first := range []string{"", rulesOff} {
			t.Run(fmt.Sprint(name, "/", first == ""), func(t *testing.T) {
				job := newBank(t, 1)
				job.start(first + script)
				job.feed(20)
				job.commit()
				_, err := job.edit(edited)
				must(t, err)

				moves, filters := job.starRules()
				if moves != (first == "") || filters != moves || job.Plan().Backfill.Computes("res-join-t") {
					t.Errorf("a join has moved: %t; the fact is filtered: %t; backfill %v", moves, filters, job.Plan().Backfill)
				}
				job.feed(20)
				job.expectRowsOf(edited)
			})
		}
	}
}

// The first edit gives the joins a sink, the second changes a key, and the third ends the order.
func TestASinkFollowsASnowflakeBackToItsWrittenOrder(t *testing.T) {
	edits := [][]string{
		{"t.tier, SUM(a.balance)", "a.id, t.tier", "GROUP BY t.tier", ""},
		{"= a.owner", "= a.id"},
		{"= o.tier", "= o.tier + 4"},
	}
	for last := range edits {
		job, script := newBank(t, 2), bankScript(snowflake)
		job.start(script)
		for _, edit := range edits[:last+1] {
			job.feed(30)
			job.commit()
			script = strings.NewReplacer(edit...).Replace(script)
			_, err := job.edit(script)
			must(t, err)
		}
		if moves, _ := job.starRules(); moves != (last < 2) {
			t.Errorf("after edit %d, a join has moved: %t", last, moves)
		}
		job.expectRowsOf(rulesOff + script)
	}
}

// A shared topic rules out a backfill of the group, with and without the rules.
func TestTheFilterOfAFactRefusesNoFurtherEdit(t *testing.T) {
	testrun.Slow(t)
	shared := bankScript(snowflake) + "; INSERT INTO res SELECT id + 10, tier FROM owners"
	accepts := func(first, where string) bool {
		job := newBank(t, 1)
		job.start(first + bankScript(snowflake))
		job.feed(10)
		job.commit()
		_, err := job.edit(shared)
		must(t, err)
		job.commit()
		_, err = job.edit(strings.Replace(shared, "a.balance > 3000", where, 1))
		return err == nil
	}
	for _, where := range []string{"a.balance > 20", "(balance > 3000)", "6 / (t.tier + 9) >= 0 AND a.balance > 3000"} {
		if got, want := accepts("", where), accepts(rulesOff, where); got != want {
			t.Errorf("WHERE %s is accepted: %t, and without the rules: %t", where, got, want)
		}
	}
}

// The columns of o and t pass the join of s on the side of the fact, although t has moved before it.
func TestAFactCarriesItsDimensionsThroughALaterJoin(t *testing.T) {
	script := bankScript("SELECT o.tier, SUM(t.tier + s.balance) FROM accounts a JOIN owners o ON o.id = a.owner " +
		"JOIN accounts s ON s.id = a.id JOIN owners t ON t.id = o.tier GROUP BY o.tier")
	job := newBank(t, 0)
	job.start(script)
	if moves, _ := job.starRules(); !moves {
		t.Fatal("no join has moved")
	}
	job.feed(30)
	job.expectRowsOf(rulesOff + script)
}
