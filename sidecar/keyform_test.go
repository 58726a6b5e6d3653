package sidecar_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/view"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology"
)

var writeKeyForm = flag.String("write-key-form", "", "write the savepoint of TestStateKeepsItsKeys to this directory")

// keyedPayments have keys and distinct values whose bytes depend on the key form.
var keyedPayments = []string{
	`{"k":{"b": 1.0, "a":2},"v":19.90}`, `{"k":"{\"c\": 1}","v":1234567890123456.78}`,
	`{"k":1234567890123456.78,"v":0.10000000000000001}`,
	`{"text":1234567.5,"v":0.1}`,
}

// payments returns a pipeline whose key is made in a map. sum is the argument of its sum.
func (b *bench) payments(out, sum string) *topology.Graph {
	return b.orders(out, func(o *topology.OperatorSpec, s *topology.Spec) {
		s.Sources[0].Fields = nil
		o.From, o.Key = []string{"keyed"}, "k"
		o.Args = spectest.Aggregate(
			"n", "count()", "distinct", "count_distinct(d)", "first", "first(v)",
			"sum", "sum("+sum+")", "avg", "avg("+sum+")",
		)
		s.Operators = append(s.Operators, topology.OperatorSpec{Name: "keyed", From: []string{"orders"},
			Args: spectest.Map("k", "k ?? string(text)", "d", "v", "v", "v")})
	})
}

// pay runs the job over keyedPayments once more, until out has the results of that many rounds.
func (b *bench) pay(out string, rounds int) {
	for _, value := range keyedPayments {
		b.e.Produce(b.in, kafkatest.Record{Value: []byte(value)})
	}
	b.start()
	b.awaitRows(out, rounds*len(keyedPayments))
	b.stop()
}

// storedPayments returns key and value of every entry of the last checkpoint. Each must be found by its key.
func (b *bench) storedPayments() (rows []string) {
	b.inside(sidecar.StateOf{}, func(ctx context.Context, v *view.View) error {
		return sidecar.DumpState(ctx, b.settings, v, v.Operators(), func(r *view.Row) error {
			rows = append(rows, fmt.Sprintf("%s %s", r.Key, r.Value))
			_, err := v.Get(ctx, r.Operator, string(r.Key))
			return err
		})
	})
	slices.Sort(rows)
	return rows
}

// TestStateKeepsItsKeys restores savepoints of one round of payments and adds two more rounds, with
// a restart between them. testdata/key-form-0 was written by a binary without key forms or
// decimals, so its sums are floats that are migrated here.
func TestStateKeepsItsKeys(t *testing.T) {
	if *writeKeyForm != "" {
		e := kafkatest.Fake(t).Endpoint
		b := newBench(t, e, statestore.Pebble)
		out := e.CreateTopic("out", 4)
		b.settings.Graph = b.payments(out, "decimal(v)")
		b.pay(out, 1)
		if err := os.CopyFS(*writeKeyForm,
			os.DirFS(filepath.Join(b.settings.Checkpoint.Store.Dir, b.savepoint("golden").Folder))); err != nil {
			t.Fatal(err)
		}
		return
	}
	for folder, want := range map[string][]string{
		"key-form-0": {
			`1.2345675e+06 {"n":3,"distinct":1,"first":0.1,"sum":0.3,"avg":0.1}`,
			`1234567890123456.8 {"n":3,"distinct":1,"first":0.1,"sum":0.30000000000000002,` +
				`"avg":0.10000000000000000666666666666666666667}`,
			`{"b": 1.0, "a":2} {"n":3,"distinct":1,"first":19.9,"sum":59.70,"avg":19.90}`,
			`{"c": 1} {"n":3,"distinct":1,"first":1234567890123456.8,"sum":3703703670370370.36,` +
				`"avg":1234567890123456.78666666666666666666666666666666666667}`,
		},
		"key-form-1": {
			`1234567.5 {"n":3,"distinct":1,"first":0.1,"sum":0.3,"avg":0.1}`,
			`1234567890123456.78 {"n":3,"distinct":1,"first":0.10000000000000001,"sum":0.30000000000000003,` +
				`"avg":0.10000000000000001}`,
			`{"a":2,"b":1} {"n":3,"distinct":1,"first":19.90,"sum":59.70,"avg":19.90}`,
			`{"c": 1} {"n":3,"distinct":1,"first":1234567890123456.78,"sum":3703703670370370.34,"avg":1234567890123456.78}`,
		},
	} {
		kafkatest.RunOnFake(t, folder, func(t *testing.T, e *kafkatest.Endpoint) {
			b := newBench(t, e, statestore.Pebble)
			out := e.CreateTopic("out", 4)
			b.settings.Graph = b.payments(out, "decimal(v)")
			b.settings.Restore.Savepoint = "./testdata/" + folder
			b.acceptLoss() // its topic was another one
			b.pay(out, 1)
			b.settings.Restore.Savepoint, b.settings.AcceptLoss = "", nil
			b.pay(out, 2)
			if got := b.storedPayments(); !slices.Equal(got, want) {
				t.Errorf("state\n%q\nwant\n%q", got, want)
			}
		})
	}
}
