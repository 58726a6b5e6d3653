package sidecar_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/consenttest"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

// orders is a pipeline that aggregates orders by customer; change makes another of it.
func (b *bench) orders(out string, change func(*topology.OperatorSpec, *topology.Spec)) *topology.Graph {
	b.t.Helper()
	spec := topology.Spec{
		Job: b.settings.Job,
		Sources: []topology.SourceSpec{{Name: "orders", Topic: b.in, Format: "json", Fields: []topology.NamedText{
			{Name: "customer", Text: "string"}, {Name: "amount", Text: "int"}, {Name: "item", Text: "string"}}}},
		Operators: []topology.OperatorSpec{{Name: "totals", From: []string{"orders"}, Key: "customer",
			Args: spectest.Aggregate(
				"orders", "count()", "amount", "sum(amount)", "last", "last(item)",
				"items", "count_distinct(item)", "highest", "max(amount)")}},
		Sinks: []topology.SinkSpec{{Name: "out", Topic: out, From: []string{"totals"}, Format: "json"}},
	}
	if change != nil {
		change(&spec.Operators[0], &spec)
	}
	graph, faults := topology.Compile(spec)
	if len(faults) > 0 {
		b.t.Fatal(faults)
	}
	return graph
}

// order produces n orders of five customers, those of one in one partition, so that they come in order.
func (b *bench) order(n int) {
	b.t.Helper()
	var rs []kafkatest.Record
	for range n {
		i := b.produced
		rs = append(rs, kafkatest.Record{
			Partition: int32(i % 5 % 4), Value: fmt.Appendf(nil, `{"customer":"c%d","amount":%d,"item":"i%d"}`, i%5, i, i%7),
		})
		b.produced++
	}
	b.e.Produce(b.in, rs...)
}

// totals is what the pipeline yields for a customer.
type totals struct {
	Orders, Amount, Items, Highest int
	Last, First                    string
	Cheap                          int
}

// results returns the highest row of each customer: a fold only grows.
func (b *bench) results(topic string) map[string]totals {
	b.t.Helper()
	all := map[string]totals{}
	for _, r := range b.e.ReadCommitted(topic) {
		var row totals
		if err := json.Unmarshal(r.Value, &row); err != nil {
			b.t.Fatal(err)
		}
		if row.Orders > all[string(r.Key)].Orders {
			all[string(r.Key)] = row
		}
	}
	return all
}

// expected folds the orders up to n by hand; those from a number on are all that the fields first and cheap have seen.
func expected(n, from int) map[string]totals {
	all, items := map[string]totals{}, map[string]map[int]bool{}
	for i := range n {
		c := fmt.Sprintf("c%d", i%5)
		t := all[c]
		if items[c] == nil {
			items[c] = map[int]bool{}
		}
		items[c][i%7] = true
		t.Orders, t.Amount, t.Items, t.Highest = t.Orders+1, t.Amount+i, len(items[c]), i
		if i >= from && t.First == "" {
			t.First = fmt.Sprintf("i%d", i%7)
		}
		if i >= from && i%2 == 0 {
			t.Cheap++
		}
		all[c] = t
	}
	return all
}

// TestAChangedPipelineGoesOn takes the state of a job over into a pipeline with a renamed operator,
// fields that are new, gone and in another order, another back end, parallelism and number of key
// groups. Every total goes on where it was.
func TestAChangedPipelineGoesOn(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		before, after := b.e.CreateTopic("before", 4), b.e.CreateTopic("after", 3)
		b.settings.Graph = b.orders(before, nil)
		b.order(400)
		b.start()
		b.awaitRows(before, 400)
		b.stop()
		b.savepoint("v1")

		b.settings.Graph = b.orders(after, func(o *topology.OperatorSpec, s *topology.Spec) {
			o.Name, o.Previously, s.Sinks[0].From = "per_customer", "totals", []string{"per_customer"}
			o.Args = spectest.Aggregate(
				"highest", "max(amount)", "first", "first(item)",
				"items", "count_distinct(item)",
				"cheap", "count(amount % 2 == 0)", "orders", "count()",
				"amount", "sum(amount)",
			)
		})
		b.settings.State.Backend, b.settings.State.Dir, b.settings.Subtasks = statestore.FS, t.TempDir(), 3
		b.settings.Restore.Savepoint = "v1"
		b.start()
		var loss *sidecar.StateLossError
		b.fails(&loss)
		if len(loss.Operators) != 1 || len(loss.Changes) != 1 || loss.Changes[0].Field != "last" {
			t.Fatalf("%s: %v", loss.Option(), loss)
		}
		b.settings.Restore.DropState = consenttest.Values(t, loss.Option(), "--drop-state=per_customer")
		for range 2 { // the second start goes on from a checkpoint
			b.order(300)
			b.start()
			b.awaitRows(after, b.produced-400)
			b.crash()
		}
		if got, want := b.results(after), expected(b.produced, 400); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("totals\n%+v\nwant\n%+v", got, want)
		}
	})
}

func (b *bench) awaitRows(topic string, n int) {
	b.t.Helper()
	b.e.Until("all rows", func(context.Context) error {
		if got := len(b.e.ReadCommitted(topic)); got < n {
			return fmt.Errorf("%d of %d", got, n)
		}
		return nil
	})
}

// TestASourceThatComesBack goes on where it was, and nothing of it counts twice.
func TestASourceThatComesBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		more, out := b.e.CreateTopic("more", 1), b.e.CreateTopic("out", 4)
		both := func(o *topology.OperatorSpec, s *topology.Spec) {
			second := s.Sources[0]
			second.Name, second.Topic = "more", more
			s.Sources, o.From = append(s.Sources, second), []string{"orders", "more"}
		}
		var rs []kafkatest.Record
		for i := range 100 {
			rs = append(rs, kafkatest.Record{Value: fmt.Appendf(nil, `{"customer":"c9","amount":%d,"item":"i"}`, i)})
		}
		b.e.Produce(more, rs...)
		for i, change := range []func(*topology.OperatorSpec, *topology.Spec){both, nil, both} {
			b.settings.Graph = b.orders(out, change)
			b.order(10)
			b.start()
			b.awaitRows(out, 110+10*i)
			b.stop()
		}
		if got := b.results(out)["c9"].Orders; got != 100 {
			t.Errorf("%d of 100 records count", got)
		}
	})
}

// TestAChangedPipelineGoesOnFromACheckpoint does the same to a job that is only stopped and started.
func TestAChangedPipelineGoesOnFromACheckpoint(t *testing.T) {
	for _, backend := range []statestore.Backend{statestore.Pebble, statestore.Memory, statestore.FS} {
		virtual.Subtest(t, string(backend), func(t *testing.T) {
			b := newBench(t, kafkatest.Fake(t).Endpoint, backend)
			out := b.e.CreateTopic("out", 4)
			b.settings.Graph = b.orders(out, nil)
			b.order(300)
			b.start()
			b.awaitRows(out, 300)
			b.crash()
			rename := func(o *topology.OperatorSpec, s *topology.Spec) {
				o.Name, o.Previously, s.Sinks[0].From = "sums", "totals", []string{"sums"}
			}
			b.settings.Graph = b.orders(out, rename) // whose state is restored as it lies in the checkpoint
			b.order(100)
			b.start()
			b.awaitRows(out, 400)
			b.crash()
			b.settings.Graph = b.orders(out, func(o *topology.OperatorSpec, s *topology.Spec) {
				rename(o, s)
				added := spectest.Pairs("first", "first(item)", "cheap", "count(amount % 2 == 0)")
				o.Args[0].Items = append(added, o.Args[0].Items...)
			})
			b.acceptNulls("sums")
			b.order(300)
			b.start()
			b.awaitRows(out, 700)
			b.stop()
			got, want := b.results(out), expected(700, 400)
			for c, row := range want {
				row.Last = fmt.Sprintf("i%d", row.Highest%7) // amounts grow
				want[c] = row
			}
			if fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("totals\n%+v\nwant\n%+v", got, want)
			}
		})
	}
}

// TestBadChangesAreRefused: none of them may read a record, and what they say names the way on.
func TestBadChangesAreRefused(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		out := b.e.CreateTopic("out", 4)
		b.settings.Graph = b.orders(out, nil)
		b.order(100)
		b.start()
		b.awaitRows(out, 100)
		b.stop()
		b.savepoint("s")
		b.order(100)
		aggregate := func(name, text string) func(*topology.OperatorSpec, *topology.Spec) {
			return func(o *topology.OperatorSpec, _ *topology.Spec) {
				for i := range o.Args[0].Items {
					if column := &o.Args[0].Items[i]; column.Name == name {
						column.Text = text
					}
				}
			}
		}
		for name, c := range map[string]struct {
			change func(*topology.OperatorSpec, *topology.Spec)
			says   string
		}{
			"another function": {
				aggregate("amount", "avg(amount)"),
				"totals.amount: incompatible, it was sum(amount) of type int and is now avg(amount) of type int",
			},
			"another type": {
				aggregate("last", "last(amount)"),
				"totals.last: incompatible, it was last(item) of type string and is now last(amount) of type int",
			},
			"another key": {func(o *topology.OperatorSpec, _ *topology.Spec) { o.Key = "item" },
				"totals: incompatible, its state is keyed by customer, but the key is now item. Undo the change, " +
					"or drop that state; " +
					"if the new expression yields the same keys, --same-keys=totals@"},
			"a field gone": {
				func(o *topology.OperatorSpec, _ *topology.Spec) { o.Args[0].Items = o.Args[0].Items[:4] },
				"totals.highest: dropped",
			},
			"an operator renamed": {func(o *topology.OperatorSpec, s *topology.Spec) {
				o.Name, s.Sinks[0].From = "sums", []string{"sums"}
			},
				"totals: dropped, it was removed from the pipeline; if it was renamed, add previously: totals"},
			"an operator without state": {func(o *topology.OperatorSpec, _ *topology.Spec) {
				o.Key, o.Args = "", spectest.Filter("amount > 5")
			},
				"totals: dropped, it had state keyed by customer and is now stateless"},
		} {
			for _, from := range []string{"", "s"} {
				t.Logf("%s, from savepoint %q", name, from)
				b.settings.Graph, b.settings.Restore.Savepoint = b.orders(out, c.change), from
				b.start()
				var loss *sidecar.StateLossError
				b.fails(&loss)
				if !strings.Contains(loss.Error(), c.says) {
					t.Errorf("it says %q, want %q", loss.Error(), c.says)
				}
				if n := len(b.e.ReadCommitted(out)); n != 100 {
					t.Errorf("%d results after a refused start, want 100", n)
				}
			}
		}
	})
}
