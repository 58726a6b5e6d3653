package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

// TestRandomRebuildsOfTrimmedInput edits some queries of a job whose topics are trimmed, compacted
// and redriven. A model with the whole history judges each row. A row that the remaining input
// proves must be that of the new script, and any other that of either script. A rollback must then
// give the rows of the former script. WEIR_SEEDS sets the number of seeds.
func TestRandomRebuildsOfTrimmedInput(t *testing.T) {
	t.Parallel()
	for seed := range int(testrun.Seeds(t, 4)) {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			rebuildTrimmed(newShopRig(t, seed), seed)
		})
	}
}

// shopEdit is what a rebuild is asked to do.
type shopEdit struct {
	former, edited shopLimits
	// since is zero without --since.
	since time.Time
	// consented has the outputs that may lose history.
	consented []string
}

func rebuildTrimmed(r *shopRig, seed int) {
	edit := r.randomEdit(seed)
	before := r.runWithRedrive(edit.former)
	r.trim("purchases")
	r.trim("payments")
	if seed%3 == 2 {
		r.trim("fees")
	}
	r.compact()

	r.settleLossyTotals(edit)
	r.t.Logf("%+v; the input is lost up to %v", *edit, r.lostUpTo)
	after := r.scriptWith(edit.edited, fixedFee)
	args := edit.command(after)
	if r.random.IntN(4) == 0 {
		args = append(args, "--in-job")
	}
	finish := r.roll(args...)

	// Until the open windows close, both scripts count all records. So no right row mixes the two.
	r.trade(30, 0, alwaysCounted)
	r.runWithKills(after)
	finish()
	r.trade(10, 0, alwaysCounted)
	r.closeWindows()
	r.trade(30, 0, neverCounted)
	r.closeWindows()
	r.awaitRows(after, edit)
	r.wantNoRepeats()

	finish = r.roll("rollback", before, "--yes")
	r.runWithKills(before)
	finish()
	r.trade(30, 0, neverCounted)
	r.closeWindows()
	r.awaitRows(before, &shopEdit{former: edit.former, edited: edit.former})
}

// randomEdit changes about half of the queries, and always one with short windows.
func (r *shopRig) randomEdit(seed int) *shopEdit {
	edit := &shopEdit{former: shopLimits{}, edited: shopLimits{}}
	for i, q := range r.queries {
		limits := []int{alwaysCounted + r.random.IntN(20), neverCounted - r.random.IntN(20)}
		chosen := r.random.IntN(2)
		edit.former[q.name] = limits[chosen]
		if i == seed/2%2 || !q.appends && r.random.IntN(2) == 0 {
			chosen = 1 - chosen
		}
		edit.edited[q.name] = limits[chosen]
	}
	if seed%4 == 3 {
		edit.since = shopOpens.Add(time.Duration(r.random.IntN(30)) * time.Second)
	}
	return edit
}

func (e *shopEdit) command(file string) []string {
	args := []string{"rebuild", file, "--yes"}
	if !e.since.IsZero() {
		args = append(args, "--since", e.since.Format(time.RFC3339))
	}
	for _, topic := range e.consented {
		args = append(args, "--accept=lost-history:"+topic)
	}
	return args
}

// runWithRedrive leaves a running job that has counted each record once, and returns its script.
func (r *shopRig) runWithRedrive(limits shopLimits) string {
	naive, fixed := r.scriptWith(limits, naiveFee), r.scriptWith(limits, fixedFee)
	r.trade(250, 0, neverCounted)
	r.run(naive)
	r.awaitTrades(naive)
	if len(r.kafka.ReadCommitted("bad-fees")) == 0 {
		r.t.Fatal("no fee has failed")
	}

	r.run(fixed)
	r.says("v1", []string{"dlq", "redrive", fixed}, exitFine)
	r.trade(130, 0, neverCounted)
	r.trade(20, 0, neverCounted) // kfake does not compact the last batch
	r.awaitTrades(fixed)
	return fixed
}

// settleLossyTotals expects a refusal for each changed total over trimmed input. It then consents
// to the loss for that output, or takes the change back.
func (r *shopRig) settleLossyTotals(edit *shopEdit) {
	for _, q := range r.queries {
		if q.span > 0 || r.provenFrom(q).IsZero() || edit.former[q.name] == edit.edited[q.name] {
			continue
		}
		args := append(edit.command(r.scriptWith(edit.edited, fixedFee)), "--timeout=1ms")
		r.says("v1", args, exitDecide, "lost-history:"+q.name, "--from")
		if r.random.IntN(2) == 0 {
			edit.consented = append(edit.consented, q.name)
		} else {
			edit.edited[q.name] = edit.former[q.name]
		}
	}
}

// provenFrom returns a time from which the remaining input determines the rows of a query. That
// time is zero if the inputs are complete.
func (r *shopRig) provenFrom(q shopQuery) (from time.Time) {
	margin := time.Millisecond
	if len(q.inputs) > 1 {
		margin += q.span
	}
	for _, input := range q.inputs {
		if lost, isTrimmed := r.lostUpTo[input]; isTrimmed && lost.Add(margin).After(from) {
			from = lost.Add(margin)
		}
	}
	return from
}

func (r *shopRig) awaitRows(file string, edit *shopEdit) {
	r.t.Helper()
	r.awaitTrades(file)
	r.kafka.Until("the rows of the model", func(context.Context) (err error) {
		for _, q := range r.queries {
			if !slices.Contains(edit.consented, q.name) {
				err = errors.Join(err, r.judge(q, edit))
			}
		}
		return err
	})
}

// judge describes the first wrong rows of an output.
func (r *shopRig) judge(q shopQuery, edit *shopEdit) error {
	former, edited := q.model(r.history, edit.former[q.name]), q.model(r.history, edit.edited[q.name])
	got, _ := r.rowsOf(q)
	all := maps.Clone(got)
	maps.Copy(all, former)
	maps.Copy(all, edited)

	var wrong []error
	for _, key := range slices.SortedFunc(maps.Keys(all), func(a, b shopKey) int { return a.at.Compare(b.at) }) {
		allowed := []string{former.show(key), edited.show(key)}
		switch {
		case q.span == 0, !key.at.Before(r.provenFrom(q)) && !key.at.Before(edit.since):
			allowed = allowed[1:]
		case !key.at.Add(q.span).After(edit.since):
			allowed = allowed[:1]
		}
		if !slices.Contains(allowed, got.show(key)) {
			wrong = append(wrong, fmt.Errorf("  %v is %s, want one of %v", key, got.show(key), allowed))
		}
	}
	if len(wrong) == 0 {
		return nil
	}
	return fmt.Errorf("%s has %d wrong rows:\n%w", q.name, len(wrong), errors.Join(wrong[:min(len(wrong), 5)]...))
}

func (r *shopRig) wantNoRepeats() {
	for _, q := range r.queries {
		if rows, written := r.rowsOf(q); q.appends && written != len(rows) {
			r.t.Fatalf("%s has %d records for %d rows", q.name, written, len(rows))
		}
	}
}
