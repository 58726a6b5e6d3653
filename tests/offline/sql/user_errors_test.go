package sql

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/invoke"
)

// withPolicies takes the on_error of the functions, that of the table, and a query.
const withPolicies = `SET 'pipeline.name' = 'a';
CREATE FUNCTION even(x INT) RETURNS INT LANGUAGE GO WITH ('on_error' = %[1]s);
CREATE FUNCTION same(x STRING) RETURNS INT LANGUAGE GO WITH ('on_error' = %[1]s);
CREATE TABLE t (n INT, s STRING) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json', 'weir.on_error' = %s);
CREATE TABLE res (n INT) WITH ('connector' = 'kafka', 'topic' = 'res', 'format' = 'json');
INSERT INTO res %s`

// fateOf returns the error of a job for one record, or else the records that the job has written.
func fateOf(t *testing.T, o offline.Options, value string) (fate string) {
	job, err := offline.Start(o)
	must(t, err)
	defer job.Close()

	_, err = job.Append("t", record.Record{Value: []byte(value)})
	must(t, err)
	if err := job.Commit(t.Context()); err != nil {
		return err.Error()
	}

	for _, topic := range []string{"res", "function", "table"} {
		for _, r := range job.Output(topic) {
			fate += topic + " " + string(r.Value)
		}
	}
	return fate
}

func TestThePolicyOfAFunctionCoversOnlyItsOwnErrors(t *testing.T) {
	const ofFunction, ofTable = "'dead_letter', 'dead_letter' = 'function'", "'dead_letter', 'weir.dead_letter' = 'table'"
	for _, c := range []struct {
		query, value string
		own          bool
	}{
		{"SELECT even(n) FROM t", `{"n":1,"s":"a"}`, true},
		{"SELECT same(s) FROM t", `{"n":1,"s":"a"}`, true},
		{"SELECT even(n) FROM t", `{"n":"one"}`, false},
		{"SELECT even(n) FROM t", `{"n":2,]}`, false},
		{"SELECT even(8 / n) FROM t", `{"n":0}`, false},
		{"SELECT 8 / even(n) FROM t", `{"n":0}`, false},
	} {
		expect := func(function, table, want string) {
			got := fateOf(t, load(t, "job.sql", fmt.Sprintf(withPolicies, function, table, c.query)), c.value)
			if !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%v with %s for the function and %s for the table: got %q, want %q", c, function, table, got, want)
			}
		}

		if c.own {
			expect(ofFunction, ofTable, "function "+c.value)
			expect(ofFunction, "'fail'", "function "+c.value)
			expect("'drop'", "'fail'", "")
			expect("'fail'", "'drop'", "set 'on_error' in CREATE FUNCTION")
		} else {
			expect(ofFunction, ofTable, "table "+strings.TrimSuffix(c.value, "}"))
			expect("'drop'", "'fail'", "set 'weir.on_error' in CREATE TABLE")
			expect("'drop'", "'fail'", "a topic in 'weir.dead_letter'")
			expect("'fail'", "'drop'", "")
		}
	}
}

func TestExplainHidesOnlyTheSecretsOfAFunction(t *testing.T) {
	got := askWithFunctions(t, `CREATE FUNCTION f() RETURNS INT WITH ('url' = 'http://127.0.0.1:1/hunter2',
		'headers.Authorization' = 'hunter2', 'on_error' = 'dead_letter', 'dead_letter' = 'bad', 'lanes' = '2');
		EXPLAIN SELECT f() FROM t`)
	if strings.Contains(got, "hunter2") || !strings.Contains(got, "dead_letter: bad") {
		t.Errorf("got %s", got)
	}
}

func TestAGoFunctionIsCalledAgainAfterRetry(t *testing.T) {
	var calls atomic.Int32
	call := func(_ *invoke.Event, effects *invoke.Effects) error {
		effects.Results = []invoke.Result{{Value: fmt.Append(nil, calls.Add(1))}}
		if calls.Load() < 20 {
			return invoke.ErrRetry
		}
		return nil
	}
	verbs, err := new(topology.Registry).WithFunctions(
		invoke.Function{Name: "even", New: func() invoke.Func { return call }})
	must(t, err)

	script := fmt.Appendf(nil, withPolicies, "'drop'", "'drop'", "SELECT even(n) FROM t")
	c, err := config.ParseWith("job.sql", script, verbs)
	must(t, err)

	synctest.Test(t, func(t *testing.T) {
		if got := fateOf(t, offline.Options{Graph: c.Graph, Retries: true}, `{"n":1}`); got != `res {"n":20}` {
			t.Errorf("got %q, want only the result of the last call", got)
		}
	})
}
