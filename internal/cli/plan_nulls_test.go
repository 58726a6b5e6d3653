package cli

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

func TestANewFieldOfBufferedRowsNeedsAcceptNulls(t *testing.T) {
	r := newRollRig(t)
	pipeline := func(name, fields, aggregate string) string {
		return r.pipeline(name, "-in}", "-in, time: {disorder: 1h, idle: never}}", ", format: int64", "",
			"count: {from: in, key: key, aggregate: {count: count()}}",
			"rows: {from: in, map: "+fields+"}\n  count: {from: rows, key: key, aggregate: "+aggregate+"}")
	}
	old := pipeline("old.yaml", "{fee: 3}", "{fees: sum(fee)}")
	// order: arrival releases the buffered rows.
	changed := pipeline("new.yaml", "{tax: 1, fee: 3}", "{fees: sum(fee), taxes: sum(tax)}, order: arrival")
	r.restart("v1", old, 10)

	const flag = "--accept-nulls=count.order"
	for _, against := range []string{"checkpoint", old} {
		r.says("v1", []string{"plan", changed, "--against", against}, exitDecide, "the stored rows lack this field", flag)
	}
	r.says("v1", []string{"upgrade", changed, "--dry-run"}, exitDecide, flag)
	r.says("v1", []string{"upgrade", changed, "--dry-run", flag}, exitFine)
	r.crash()
	r.says("v1", []string{"run", changed, "--drop-state=count"}, exitDecide, "tax in count.order", flag)

	r.produce(10)
	r.start("run", changed, "--accept-nulls=count")
	r.kafka.Until("an old and a new row of each key", func(context.Context) error {
		var all string
		for _, result := range r.kafka.ReadCommitted(r.job + "-counts") {
			all += string(result.Value)
		}
		if strings.Count(all, `{"fees":3,"taxes":null}`) != 10 || strings.Count(all, `{"fees":6,"taxes":1}`) != 10 {
			return fmt.Errorf("the results are %s", all)
		}
		return nil
	})
}
