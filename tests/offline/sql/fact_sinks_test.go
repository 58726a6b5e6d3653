package sql

import (
	"fmt"
	"maps"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
)

// factClauses make a view that joins tables by their keys, and a sink or a ranking that reads it.
// Rankings by owner have ties.
var factClauses = []string{
	"CREATE VIEW v AS SELECT a.id, a.owner, a.balance, o.tier, t.tier AS far",
	"FROM [accounts|accounts|accounts|(SELECT owner AS id, MIN(id) AS owner, MAX(balance) AS balance " +
		"FROM accounts GROUP BY owner)] a",
	"[||LEFT] JOIN [owners|owners|(SELECT owner AS id, MOD(MAX(id), 4) AS tier FROM accounts GROUP BY owner)] o " +
		"ON o.id = [a.owner|a.owner|a.id]",
	"[|LEFT] JOIN owners t ON t.id = [o.tier|o.tier|a.owner|a.id]",
	"[|WHERE a.balance > [2000|4000] [|AND t.tier > 0|OR t.tier IS NULL]|WHERE o.tier < [2|3]];",
	"INSERT INTO res [SELECT id, [balance|tier|balance + far] FROM @v|" +
		"SELECT id, " + wholeFact + " FROM @v|" +
		"SELECT COALESCE(tier, 9), [id|" + wholeFact + "] FROM (SELECT *, ROW_NUMBER() OVER " +
		"(PARTITION BY COALESCE(tier, 9) ORDER BY [balance|owner]) AS rn FROM @v) WHERE rn = 1|" +
		"SELECT rn, [id|" + wholeFact + "] FROM (SELECT *, ROW_NUMBER() OVER (ORDER BY [balance|owner]) AS rn " +
		"FROM @v) WHERE rn <= 3];",
	"[|WHERE balance < [6000|8000]|WHERE far > [0|1]|WHERE tier <> 1]",
}

// factAdditions are statements and settings that an edit adds. With some of them, a new job would
// not take the rules, and with the first three, no backfill may write the rows of v again.
var factAdditions = []string{
	secondWriter,
	"INSERT INTO audit SELECT id FROM TO_CHANGELOG(input => TABLE v) WHERE op = 'DELETE';",
	deliveredResults,
	"INSERT INTO sibling SELECT id, owner FROM v;",
	"INSERT INTO third SELECT owner, SUM(balance) FROM v GROUP BY owner;",
	"SET 'weir.order' = 'time';",
	"SET 'table.exec.state.ttl' = '1 d';",
}

const (
	wholeFact    = "id + 3 * owner + balance + 20 * COALESCE(tier, 9) + 400 * COALESCE(far, 9)"
	secondWriter = "INSERT INTO res SELECT id + 100, tier FROM owners;"
	// deliveredResults stands for the option that posts the topic res to a service.
	deliveredResults = "/* delivered */"
)

// factScript is a script of factClauses and factAdditions.
type factScript struct {
	clauses, additions []string
	service            string
}

func (s factScript) text(job *bankJob) string {
	const clock = ", at_ms TIMESTAMP(3), WATERMARK FOR at_ms AS at_ms)"
	const audit = "CREATE TABLE audit (id INT) WITH ('connector' = 'kafka', 'topic' = 'audit', 'format' = 'json');"
	tables := strings.NewReplacer("balance INT)", "balance INT"+clock, "tier INT)", "tier INT"+clock).Replace(bank)
	if slices.Contains(s.additions, deliveredResults) {
		tables = strings.Replace(tables, "'res')", "'res', 'weir.deliver.url' = '"+s.service+"')", 1)
	}

	var settings, statements string
	for _, addition := range s.additions {
		if strings.HasPrefix(addition, "SET") {
			settings += addition
		} else {
			statements += addition
		}
	}
	last := len(s.clauses) - 1
	query := strings.ReplaceAll(strings.Join(s.clauses[:last], " "), "@v", "v "+s.clauses[last])
	tables = strings.Replace(tables, "CREATE", settings+"CREATE", 1)
	return job.withConnectors(writesNulls + tables + siblingTables + audit + query + statements)
}

// edited returns s with a random clause changed, with an addition, or with both.
func (s factScript) edited(job *bankJob) factScript {
	kind, pick := job.random.IntN(5), job.random.IntN
	addition := factAdditions[pick(len(factAdditions))]
	more := append(slices.Clone(s.additions), addition)
	// A topic that goes to a service must have only one INSERT.
	isInvalid := slices.Contains(more, secondWriter) && slices.Contains(more, deliveredResults)
	if kind < 3 && !slices.Contains(s.additions, addition) && !isInvalid {
		s.additions = more
	}
	if kind > 1 {
		i := []int{1, 2, 3, 4, 4, 4, 5, 6, 6, 6}[pick(10)]
		s.clauses = slices.Clone(s.clauses)
		s.clauses[i] = spellOut(job.random, factClauses[i])
	}
	return s
}

func newFactScript(job *bankJob) (s factScript) {
	service := httptest.NewServer(nil)
	job.t.Cleanup(service.Close)
	s.service = service.URL
	for _, clause := range factClauses {
		s.clauses = append(s.clauses, spellOut(job.random, clause))
	}
	return s
}

// follow gives b the input of another job, and commits both.
func (b *bankJob) follow(other *bankJob) {
	for _, r := range other.input[len(b.input):] {
		b.send(r.topic, r.Record)
	}
	b.commit()
	other.commit()
}

// needsDroppedColumns reports whether a script reads a column that a join of the job has not stored.
func (b *bankJob) needsDroppedColumns(script string) bool {
	stored := b.Plan().Blueprint()
	now := topology.GraphFor(load(b.t, "job.sql", script).Graph, []byte(stored.Text())).Blueprint()
	transitions := topology.Compare(stored, now, func(string) bool { return false })
	return slices.ContainsFunc(transitions, func(t topology.Transition) bool {
		return slices.Contains(t.History.Broken, "PrunedColumnsStayUnread")
	})
}

// A second job runs the same edits without the rules and without crashes. A topic with two writers
// or a service keeps outdated rows after an edit, so a job that starts afresh would be no model.
func TestTheRulesForFactsRefuseNoEditOfRandomSinks(t *testing.T) {
	t.Parallel()
	var moved, filtered int
	for seed := range testrun.Seeds(t, 20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			job, model := newBank(t, seed), newBank(t, seed)
			job.captures = seed%2 == 0
			s := newFactScript(job)
			t.Log(s)
			job.start(s.text(job))
			model.start(rulesOff + s.text(job))
			if moves, filters := job.starRules(); moves && filters {
				moved++
			} else if filters {
				filtered++
			}
			job.feed(30)
			model.follow(job)

			for range 1 + seed%4 {
				next := s.edited(job)
				t.Log(next)
				if _, err := model.edit(rulesOff + next.text(job)); err != nil {
					t.Log(err)
					next = s
					must(t, model.Restart(model.options(rulesOff+next.text(job))))
				}
				needsColumns := job.needsDroppedColumns(next.text(job))
				_, err := job.edit(next.text(job))
				// That is the price of narrow_join; see TestANarrowJoinIsNotComputedIntoASharedTopic.
				if err != nil && needsColumns {
					return
				}
				must(t, err)
				s = next

				job.stumble()
				job.feed(10)
				model.follow(job)
				fresh := newBank(t, 0)
				fresh.start(rulesOff + s.text(job))
				fresh.follow(job)
				job.expectTopicsOf(model, fresh)
			}
		})
	}
	if (moved == 0 || filtered == 0) && !testing.Short() {
		t.Errorf("%d jobs have taken both rules, and %d only the filter", moved, filtered)
	}
}

// expectTopicsOf checks that each key has the row of the model. Where that is outdated, the row of a
// fresh job is right too.
func (b *bankJob) expectTopicsOf(model, fresh *bankJob) {
	b.t.Helper()
	for _, topic := range []string{"res", "sibling", "third"} {
		got, want := compactedTopic(b.Job, topic), compactedTopic(model.Job, topic)
		right := compactedTopic(fresh.Job, topic)
		for _, key := range slices.Concat(slices.Collect(maps.Keys(got)), slices.Collect(maps.Keys(want))) {
			if got[key] != want[key] && got[key] != right[key] {
				b.t.Fatalf("%s has %q for %s, want %q or %q", topic, got[key], key, want[key], right[key])
			}
		}
	}
}

// Each edit comes after a crash, perhaps in the middle of the backfill of the one before.
func TestRandomSinksOfFactsKeepTheirRowsThroughEdits(t *testing.T) {
	t.Parallel()
	for seed := range testrun.Seeds(t, 16) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			job := newBank(t, seed)
			job.captures = seed%2 == 0
			s := newFactScript(job)
			t.Log(s)
			job.start(s.text(job))
			job.feed(30)
			job.commit()

			for range 1 + seed%4 {
				if job.random.IntN(2) == 0 {
					job.feedWithCrashes()
				}
				i := []int{2, 3, 4, 4, 6, 6}[job.random.IntN(6)]
				s.clauses[i] = spellOut(job.random, factClauses[i])
				t.Log(s)
				if job.HasInFlight() {
					job.commit()
				}
				_, err := job.edit(s.text(job))
				must(t, err)
				job.stumble()
			}
			job.feed(10)
			job.expectRowsOf(rulesOff + s.text(job))
		})
	}
}

// Neither edit may write the rows of v again, because the second INSERT has the same keys.
func TestAWiderConditionLeavesTheRowsOfAnotherWriter(t *testing.T) {
	const view = "CREATE VIEW v AS SELECT a.id, a.balance FROM accounts a JOIN owners o ON o.id = a.owner " +
		"WHERE a.balance > %d; INSERT INTO res SELECT id, balance FROM v;%s"
	const other = "INSERT INTO res SELECT id, -1 FROM accounts;"
	job, model := newBank(t, 1), newBank(t, 1)
	text := func(least int, more string) string {
		return factScript{clauses: []string{fmt.Sprintf(view, least, more), ""}}.text(job)
	}
	job.start(text(6000, ""))
	model.start(rulesOff + text(6000, ""))
	job.feed(40)
	model.follow(job)

	job.dropsState, model.dropsState = true, true
	for _, next := range []string{text(6000, other+"INSERT INTO sibling SELECT * FROM v;"), text(2000, other)} {
		_, err := job.edit(next)
		must(t, err)
		_, err = model.edit(rulesOff + next)
		must(t, err)
		model.follow(job)
	}
	if got, want := compactedTopic(job.Job, "res"), compactedTopic(model.Job, "res"); !maps.Equal(got, want) {
		t.Errorf("res has %v, want %v", got, want)
	}
}
