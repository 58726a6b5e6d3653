package stored

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func TestInFlightRecordsAreWalkedWithTheSourcesOfThePlan(t *testing.T) {
	graph := graphOfScript(t, flagTables+"INSERT INTO shops SELECT shop, amount FROM orders;")
	plan, err := topology.NewPlan(graph, topology.Partitions{"orders": 1, "shops": 2}, 2)
	var file []byte
	for channel := uint32(0); channel < 3 && err == nil; channel++ {
		file, err = exchange.AppendRecords(file, channel, []record.Record{{Source: 0}, {Source: 1}, {Source: -1}})
	}
	if err != nil {
		t.Fatal(err)
	}
	f := InFlight{
		Content: func(context.Context, record.Blob) ([]byte, error) { return file, nil },
		Files: []record.InFlight{{
			Subtask: 1, Sources: []string{"removed", "orders"}, Channels: []record.Channel{{To: 0}, {To: 1}, {To: 2}},
		}},
	}
	wanted := func(c record.Channel) bool { return c.To < 2 }

	var got []string
	err = f.walk(t.Context(), plan, wanted, func(r record.Record, received bool) error {
		got = append(got, fmt.Sprint(r.Source, received))
		return nil
	})
	if want := []string{"0 false", "-1 false", "0 true", "-1 true"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}

	err = f.walk(t.Context(), plan, wanted, func(record.Record, bool) error { return context.Canceled })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the error of the visitor", err)
	}
}
