package sql

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

// pairStatements returns other statements over the tables of pairScript.
func pairStatements(statements string) string {
	tables, _, _ := strings.Cut(pairScript(""), "INSERT")
	return tables + statements
}

func TestPairRulesKeepTheOrderOfAKey(t *testing.T) {
	const from = " FROM s x JOIN u FOR SYSTEM_TIME AS OF x.pt y ON x.e = y.e "
	for query, keyed := range map[string]bool{
		"x.id, 0, y.n" + from:                               false,
		"x.id, 0, LAST_VALUE(y.n)" + from + "GROUP BY x.id": false,
		"x.id, 0, MAX(y.n)" + from + "GROUP BY x.id":        true,
	} {
		options := offline.Options{Subtasks: 3, Random: rand.New(rand.NewPCG(1, 0))}
		job := startRuleJob(t, pairStatements("INSERT INTO counted SELECT "+query), options)
		for i := range 40 {
			job.put("u", i, fmt.Sprintf(`"n":%d,"e":"e%[1]d"`, i))
		}
		job.commit(nil)

		var want []string
		for id := range 20 {
			for i := range 20 {
				job.put("s", id, fmt.Sprintf(`"e":"e%d"`, id+i))
			}
			want = append(want, fmt.Sprintf(`{"p":%d,"q":0,"n":%d}`, id, id+19))
		}
		wantRuleRows(t, job.finish(), want)
		if !job.hasRule("key_lookup") || job.hasLanes() == keyed {
			t.Errorf("%s: the job has the shortcuts %q", query, job.Shortcuts())
		}
	}
}

func TestPairRulesRefuseNoEdit(t *testing.T) {
	const (
		ofAll   = "SELECT id p, m q FROM s x WHERE n > (SELECT AVG(n) FROM z)"
		ofTable = "INSERT INTO counted SELECT id, 0, n FROM u x WHERE n > (SELECT AVG(n) FROM u y WHERE y.k = x.k);"
	)
	withTTL := strings.NewReplacer("'0'", "'1 d'").Replace
	withTime := strings.NewReplacer("pt AS PROCTIME()", "ts AS TO_TIMESTAMP_LTZ(id), WATERMARK FOR ts AS ts").Replace
	ungrouped := pairStatements("INSERT INTO counted SELECT p, 0, q FROM (" + pairAbove + ") v")
	inOrder := "SET 'weir.order' = 'time';"

	for name, c := range map[string]struct {
		script, from, to string
		applies          bool
	}{
		"uncorrelated":   {pairScript(ofAll), "n > (", "n < (", true},
		"other column":   {pairScript(ofAll), "n > (", "m > (", true},
		"tables":         {pairStatements(ofTable), "n > (", "n < (", true},
		"event time":     {withTime(pairScript(pairLatest)), "n = (", "n < (", true},
		"order of time":  {inOrder + withTime(pairScript(pairLatest)), "n = (", "n < (", false},
		"TTL":            {withTTL(ungrouped), "n > (", "n < (", false},
		"key of lookups": {pairScript(pairLookup + "x.m = y.m"), "x.m =", "x.id =", true},
	} {
		t.Run(name, func(t *testing.T) {
			rows := func(script string, applies bool) []string {
				job := startRuleJob(t, script, offline.Options{Subtasks: 2})
				job.pairRounds(1, 0, 9)
				taken := job.Shortcuts()
				if err := job.edit(load(t, "job.sql", strings.Replace(script, c.from, c.to, 1)).Graph); err != nil {
					t.Fatalf("with the shortcuts %q: %v", taken, err)
				}
				if applies != (taken != nil) {
					t.Errorf("the job had the shortcuts %q", taken)
				}

				job.commit(nil)
				job.pairRounds(1, 9, 11)
				return job.finish()
			}
			want := rows(rulesOff+c.script, false)
			wantRuleRows(t, rows(c.script, c.applies), want)
		})
	}
}

func TestWaitingRecordsKeepTheirOrderUnderAnotherLookupKey(t *testing.T) {
	script := pairStatements("INSERT INTO counted SELECT x.id, 0, 100 * COUNT(*) + LAST_VALUE(y.n) " +
		"FROM s x JOIN u FOR SYSTEM_TIME AS OF x.pt y ON x.e = y.e GROUP BY x.id")
	edited := load(t, "job.sql", strings.Replace(script, "x.e = y.e", "UPPER(x.e) = UPPER(y.e)", 1)).Graph

	for seed := range uint64(4) {
		job := startRuleJob(t, script, offline.Options{Subtasks: 3, Random: rand.New(rand.NewPCG(seed, 0))})
		for i := range 9 {
			job.put("u", i, fmt.Sprintf(`"n":%d,"e":"E%[1]d"`, i))
		}
		_, err := job.AppendHeld("u", record.Record{Key: []byte(`{"id":9}`), Value: []byte(`{"n":9,"e":"E9"}`)})
		must(t, err)
		for i := range 20 {
			job.put("s", i%2, fmt.Sprintf(`"e":"e%d"`, i/2))
		}
		job.commit(nil)

		job.put("s", 1, `"e":"e3"`)
		must(t, job.edit(edited))
		job.Deliver("u", 0)
		wantRuleRows(t, job.finish(), []string{`{"p":0,"q":0,"n":1009}`, `{"p":1,"q":0,"n":1103}`})
	}
}

func TestPairRulesLoseNoWaitingRecord(t *testing.T) {
	script := pairScript(pairLookup + "x.e = y.e")
	otherTable := strings.Replace(script, "x.e = y.e", "x.e = y.e AND y.m >= x.id", 1)

	for name, c := range map[string]struct {
		before, after string
		premature     bool
	}{
		"a broadcast stays":       {rulesOff + script, otherTable, false},
		"a key stays":             {script, rulesOff + otherTable, false},
		"another key":             {script, strings.Replace(script, "x.e = y.e", "UPPER(x.e) = UPPER(y.e)", 1), false},
		"no key":                  {script, strings.Replace(script, "x.e = y.e", "x.e >= y.e", 1), false},
		"a column that they lack": {script, strings.Replace(script, "x.e =", "LEFT(x.e, x.m) =", 1), true},
	} {
		t.Run(name, func(t *testing.T) {
			job := startRuleJob(t, c.before, offline.Options{})
			_, err := job.AppendHeld("u", record.Record{Key: []byte(`{"id":1}`), Value: []byte(`{"n":7,"m":1,"e":"a"}`)})
			must(t, err)
			job.put("s", 1, `"e":"a","m":1`)
			job.commit(nil)

			before, after := job.Options().Graph, load(t, "job.sql", c.after).Graph
			err = job.edit(after)
			job.Deliver("u", 0)
			if c.premature {
				if !errors.As(err, new(interface{ NeedsGracefulStop() })) {
					t.Fatalf("got %v, want the request for a later checkpoint", err)
				}
				must(t, job.edit(before))
				job.commit(nil)
				err = job.edit(after)
			}
			must(t, err)
			wantRuleRows(t, job.finish(), []string{`{"p":1,"q":7,"n":1}`})
		})
	}
}
