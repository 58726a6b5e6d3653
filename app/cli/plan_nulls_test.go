package cli

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

// buffering writes a pipeline in which rows wait for the watermark before an aggregate.
func (r *rollRig) buffering(name, fields, aggregate string) string {
	return r.pipeline(name, "-in}", "-in, time: {disorder: 1h, idle: never}, on_late: drop}", ", format: int64", "",
		"count: {from: in, key: key, aggregate: {count: count()}}",
		"rows: {from: in, map: "+fields+"}\n  count: {from: rows, key: key, aggregate: "+aggregate+"}")
}

func TestANewFieldOfBufferedRowsNeedsAcceptNulls(t *testing.T) {
	r := newRollRig(t)
	old := r.buffering("old.yaml", "{fee: 3}", "{fees: sum(fee)}")
	// order: arrival releases the buffered rows.
	changed := r.buffering("new.yaml", "{tax: 1, fee: 3}", "{fees: sum(fee), taxes: sum(tax)}, order: arrival")
	r.restart("v1", old, 10)

	flag := offered(t, "--accept-nulls=count.order", "plan", changed, "--against", "checkpoint")
	for against, flag := range map[string]string{"checkpoint": flag, old: "--accept-nulls=count.order@ID"} {
		r.says("v1", []string{"plan", changed, "--against", against}, exitDecide, "the stored rows lack this field", flag)
	}
	r.says("v1", []string{"plan", changed, "--against", "checkpoint", flag}, exitFine, "the stored rows lack this field")
	r.says("v1", []string{"plan", changed, "--against", "checkpoint", planned(t, changed, "--same-keys=count")},
		exitDecide, flag)
	r.says("v1", []string{"plan", changed, "--against", old, flag}, exitUsage, "needs --against checkpoint")
	r.says("v1", []string{"upgrade", changed, "--dry-run"}, exitDecide, flag)
	r.says("v1", []string{"upgrade", changed, "--dry-run", flag}, exitFine)
	r.crash()
	r.says("v1", []string{"run", changed}, exitDecide, "tax in count.order", flag)

	r.produce(10)
	r.start("run", changed, planned(t, changed, "--accept-nulls=count"))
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

func TestCheckpointsRememberAFieldThatIsNotReadYet(t *testing.T) {
	r := newRollRig(t)
	r.restart("v1", r.buffering("old.yaml", "{fee: 3}", "{fees: sum(fee)}"), 10)
	unread := r.buffering("unread.yaml", "{tax: 1, fee: 3}", "{fees: sum(fee)}")
	r.restart("v1", unread, 10)
	r.restart("v1", unread, 10)
	r.crash()
	read := r.buffering("read.yaml", "{tax: 1, fee: 3}", "{fees: sum(fee), taxes: sum(tax)}")
	r.says("v1", []string{"plan", read, "--against", "checkpoint"}, exitDecide, "an earlier change",
		"--accept-nulls=count.order")
}

func TestDropStateGivesUpWhatCouldStopTheStart(t *testing.T) {
	r := newRollRig(t)
	r.restart("v1", r.buffering("old.yaml", `{fee: '"x"'}`, "{most: max(string(fee)), n: count()}"), 10)
	check := func(file string, status int, text string, flags ...string) {
		t.Helper()
		args := []string{"upgrade", file, "--dry-run"}
		for _, flag := range flags {
			args = append(args, planned(t, file, flag))
		}
		r.says("v1", args, status, text)
	}
	const drop, kept, lost = "--drop-state=count", "count.order migrated", "count.order incompatible"
	retyped := r.buffering("retyped.yaml", "{fee: decimal(1)}", "{most: max(string(fee)), n: count()}")
	check(retyped, exitDecide, kept)
	check(retyped, exitDecide, "the string cannot be read as a decimal")
	check(retyped, exitFine, lost, drop)
	// The removal of n needs the flag, so the plan shows its effect on the rows.
	check(r.buffering("both.yaml", "{fee: decimal(1)}", "{most: max(string(fee))}"), exitDecide, lost)

	added := r.buffering("added.yaml", `{fee: '"x"', tax: 1}`, "{taxes: sum(tax)}")
	check(added, exitFine, lost, drop)
	check(added, exitFine, kept, drop, "--accept-nulls=count")
	r.crash()
	r.says("v1", []string{"run", added}, exitDecide, "tax in count.order")
}

func TestDropStateGivesUpOnlyTheCheckedFieldOfAWindow(t *testing.T) {
	r := newRollRig(t)
	const window = ", window: {size: 24h}"
	old := r.buffering("old.yaml", "{fee: 1.5}", "{most: max(fee), n: count(), gone: count()}"+window)
	changed := r.buffering("new.yaml", "{fee: 1.5}", "{most: max(decimal(fee)), n: count()}"+window)
	r.says("v1", []string{"plan", changed, "--against", old}, exitDecide, "count migrated", "count most incompatible")
}
