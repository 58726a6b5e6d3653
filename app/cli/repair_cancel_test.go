package cli

import (
	"errors"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
)

func (r *repairRig) catalog() *checkpoint.Catalog {
	store, opening := checkpoint.OpenDir(r.dir + "/checkpoints")
	catalog, err := checkpoint.NewCatalog(store, r.job)
	if err := errors.Join(opening, err); err != nil {
		r.t.Fatal(err)
	}
	return catalog
}

func (r *repairRig) request() *checkpoint.Rebuild {
	r.t.Helper()
	request, err := r.catalog().Rebuild(r.t.Context())
	if request == nil {
		r.t.Fatal("the job has no request:", err)
	}
	return request
}

func (r *repairRig) storeExpired(request *checkpoint.Rebuild) {
	ctx, catalog := r.t.Context(), r.catalog()
	request.Expires = time.Now().Add(-time.Hour)
	if err := errors.Join(catalog.RemoveRebuild(ctx), catalog.RequestRebuild(ctx, request)); err != nil {
		r.t.Fatal(err)
	}
}

func TestTheRollOfACanceledRebuildIsNoEdit(t *testing.T) {
	t.Parallel()
	rollTooLate(t, func(r *repairRig, file string) {
		r.says("v1", []string{"rebuild", file, "--cancel"}, exitFine, "roll the former pipeline out")
	})
}

func TestTheRollOfAnExpiredRebuildIsNoEdit(t *testing.T) {
	t.Parallel()
	rollTooLate(t, func(r *repairRig, _ string) { r.storeExpired(r.request()) })
}

// rollTooLate starts the new pipeline after end has ended its request.
func rollTooLate(t *testing.T, end func(r *repairRig, file string)) {
	r, before := runSums(t, sumOfAll)
	after := r.script(sumOfSmall)
	interrupt, _ := r.background("Start the roll", "rebuild", after, "--yes")
	interrupt()
	r.crash()
	r.order("a", 70)
	end(r, after)
	if _, wait := r.background("was canceled", "run", after, "--take-over"); wait() != exitDecide {
		t.Fatal("the new pipeline has not refused to start")
	}
	r.run(before)
	r.awaitTotals("a=141 b=70")

	finish := r.roll("upgrade", after)
	r.run(after)
	finish()
}

// editAndReturn deploys another pipeline and then file, both without a command.
func (r *repairRig) editAndReturn(file string) {
	other := r.script(sumOfSmall + copySales)
	r.run(other)
	r.order("a", 1)
	r.awaitInput(other)
	r.run(file)
}

func TestAnEndedRequestForTheRunningPipelineBarsNothing(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*repairRig){
		"expired": func(r *repairRig) { r.storeExpired(r.request()) },
		"replaced": func(r *repairRig) {
			interrupt, _ := r.background("Start the roll", "rebuild", r.script(sumOfSmall), "--yes", "--in-job")
			interrupt()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, file := runSums(t, sumOfAll)
			r.crash()
			interrupt, _ := r.background("needs no restart", "rebuild", file, "--yes", "--in-job")
			interrupt()
			end(r)
			r.editAndReturn(file)
		})
	}
}

func TestARollbackAllowsThePipelineOfACanceledRebuild(t *testing.T) {
	t.Parallel()
	r := newFakeRepairRig(t, 0)
	good := r.deployWrongSums()
	interrupt, _ := r.background("Start the roll", "rebuild", good, "--yes", "--in-job")
	interrupt()
	r.says("v1", []string{"rebuild", good, "--cancel"}, exitFine)

	finish := r.roll("rollback", good, "--yes")
	r.run(good)
	finish()
	r.editAndReturn(good)
}

func TestAnUpgradeLeavesAReplayThatOutlastsItsRequest(t *testing.T) {
	t.Parallel()
	r, _ := runSums(t, sumOfAll)
	after := r.script(sumOfSmall)
	interrupt, _ := r.background("Start the roll", "rebuild", after, "--yes", "--in-job")
	interrupt()
	request := r.request()
	r.meanwhile = func() { r.says("v1", []string{"rebuild", after, "--cancel"}, exitFine) } // holds the job in its replay
	r.runUntil(after, "replaying")
	r.awaitCommit(after, func(m *checkpoint.Manifest) bool { return m.Repair.In(checkpoint.Replaying) })
	r.crash()
	r.storeExpired(request)

	r.meanwhile = func() {
		defer r.request()
		r.says("v1", []string{"upgrade", after, "--timeout=1s"}, exitDecide, "a rebuild is under way")
	}
	r.runUntil(after, "a repair is under way")
	r.awaitTotals("a=1")
}
