package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

const countByAmount = "INSERT INTO totals SELECT CAST(amount AS STRING), COUNT(*) FROM orders GROUP BY 1;\n"

func (r *repairRig) savepoints(file string) []savepointLine {
	r.t.Helper()
	return decoded[[]savepointLine](r.t, r.says("v1", []string{"savepoint", "list", file, "-o", "json"}, exitFine))
}

// outlastRetention waits until the job has collected its present checkpoints.
func (r *repairRig) outlastRetention(file string) {
	r.t.Helper()
	first := r.awaitCommit(file, func(*checkpoint.Manifest) bool { return true })
	r.awaitCommit(file, func(m *checkpoint.Manifest) bool {
		r.order("ignored", -1)
		return m.Checkpoint > first.Checkpoint+15
	})
}

// runBadEdit leaves a job whose plain restart has counted a wrong order. It returns both scripts.
func runBadEdit(t *testing.T, settings string) (r *repairRig, good, bad string) {
	r, good = runSums(t, settings+sumOfAll)
	r.awaitInput(good)
	bad = r.script(settings + strings.Replace(sumOfAll, "100", "1000", 1))
	r.run(bad)
	r.order("a", 500)
	r.order("a", 1)
	r.awaitTotals("a=572 b=70")
	return r, good, bad
}

func TestARollbackUndoesAPlainRestart(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string]string{
		"directory":     "",
		"topic":         "SET 'weir.checkpoint.store' = 'kafka://store';",
		"at least once": "SET 'weir.checkpoint.guarantee' = 'at_least_once';",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, good, bad := runBadEdit(t, settings)
			r.outlastRetention(bad)
			r.run(bad)
			if list := r.savepoints(good); len(list) != 1 || list[0].Folder != "" {
				t.Fatalf("want one savepoint without a copy of the state: %+v", list)
			}

			r.says("v1", []string{"rollback", bad}, exitDecide, "name the file that the job ran before")
			r.says("v1", []string{"rollback", good, "--yes", "--timeout=1ms"}, exitFailed, "is requested until")
			r.run(good)
			r.awaitTotals("a=72 b=70")
		})
	}
}

func TestARollbackUndoesARebuild(t *testing.T) {
	t.Parallel()
	r, before := runSums(t, sumOfAll+copySales)
	after := r.script(sumOfSmall + copySales)
	finish := r.roll("rebuild", after, "--yes")
	r.run(after)
	finish()
	r.awaitTotals("a=1")
	r.outlastRetention(after)

	finish = r.roll("rollback", before, "--yes")
	r.run(before)
	finish()
	r.awaitTotals("a=71 b=70")
}

func TestARollbackUndoesARebuildWithoutARestart(t *testing.T) {
	t.Parallel()
	r, _ := runSums(t, sumOfAll)
	file := r.script(sumOfSmall)
	r.run(file)
	r.order("a", 1)
	r.awaitTotals("a=72 b=70")
	r.says("v1", []string{"rebuild", file, "--yes"}, exitFine)
	r.awaitTotals("a=2")

	r.says("v1", []string{"rollback", file, "--yes", "--timeout=1m"}, exitFine, "needs no restart")
	r.awaitTotals("a=72 b=70")
}

// ageSavepoints makes the automatic savepoints of a stopped job a month older.
func (r *repairRig) ageSavepoints(file string) {
	ctx, catalog := r.t.Context(), r.catalog()
	for _, line := range r.savepoints(file) {
		saved, err := catalog.Automatic(ctx, line.Name)
		if err == nil {
			err = os.Remove(filepath.Join(r.dir, r.files(line.Name + ".json")[0]))
		}
		if err == nil {
			aged := &checkpoint.Manifest{Checkpoint: saved.Checkpoint, Run: saved.Run, Created: saved.Taken.AddDate(0, -1, 0)}
			_, err = catalog.KeepAutomatic(ctx, aged, saved.Revision)
		}
		if err != nil {
			r.t.Fatal(err)
		}
	}
}

func TestAJobKeepsThreeOldAutomaticSavepoints(t *testing.T) {
	t.Parallel()
	r, first, file := runBadEdit(t, "")
	oldest := r.savepoints(file)[0].Name
	r.says("v1", []string{"savepoint", "inspect", file, oldest}, exitFine)
	r.says("v1", []string{"savepoint", "delete", file, oldest}, exitDecide, "--force")
	r.says("v1", []string{"rollback", first, "--yes", "--timeout=1ms"}, exitFailed, "is requested until")
	edit := func(limit int) {
		file = r.script(strings.Replace(sumOfAll, "100", fmt.Sprint(limit), 1))
		r.run(file)
		r.order("a", 1)
		r.awaitInput(file)
	}
	awaitCount := func(want int) {
		r.kafka.Until("the removal of old savepoints", func(context.Context) error {
			if list := r.savepoints(file); len(list) != want {
				return fmt.Errorf("the job has %+v", list)
			}
			return nil
		})
	}

	for limit := range 4 {
		edit(10 + limit)
	}
	awaitCount(5)
	r.crash()
	r.ageSavepoints(file)
	edit(19)
	awaitCount(4)
	r.says("v1", []string{"savepoint", "delete", file, oldest, "--force"}, exitDecide, "a rollback to it is requested")
	r.says("v1", []string{"rollback", first, "--cancel"}, exitFine)
	edit(20)
	awaitCount(3)
	if left := r.files(oldest); len(left) > 0 {
		t.Errorf("%v are left", left)
	}
	r.says("v1", []string{"savepoint", "delete", file, r.savepoints(file)[1].Name}, exitFine)
	awaitCount(2)
}

func TestAFailedDeploymentEndsThePause(t *testing.T) {
	t.Parallel()
	r, _ := runSums(t, sumOfAll+sumSales)
	after := r.script(sumOfSmall + sumSales)
	r.says("v1", []string{"rebuild", after, "--yes", "--", "false"}, exitFailed, "continues with its former pipeline")
	r.order("b", 1)
	r.awaitTotals("a=71 b=71")

	r.says("v1", []string{"plan", after, "--against=checkpoint"}, exitDecide, "run weir rebuild again")
	first := r.request().ID
	finish := r.roll("rebuild", after, "--yes")
	if r.request().ID != first {
		t.Error("the second command has not reused the head start")
	}
	r.run(after)
	finish()
	r.wantFreshResults(sumOfSmall + sumSales)
}

func TestThePlanObeysARebuildRequest(t *testing.T) {
	t.Parallel()
	r, before := runSums(t, sumOfAll+copySales)
	after := r.script(countByAmount + copySales)
	plan := func(file string, status int, texts ...string) {
		t.Helper()
		r.says("v1", []string{"plan", file, "--against=checkpoint"}, status, texts...)
	}
	request := func() { r.says("v1", []string{"rebuild", after, "--yes", "--request-only"}, exitFine, "is requested") }
	cancel := func() { r.says("v1", []string{"rebuild", after, "--cancel"}, exitFine) }

	r.says("v1", []string{"rebuild", after, "--request-only", "--dry-run"}, exitUsage)
	plan(after, exitDecide, "would drop state")
	request()
	plan(after, exitFine, "A rebuild is requested")
	cancel()
	plan(after, exitDecide, "was canceled")

	request()
	r.meanwhile = cancel
	r.runUntil(after, "replaying")
	r.awaitCommit(after, func(m *checkpoint.Manifest) bool { return m.Repair.In(checkpoint.Replaying) })
	plan(before, exitFine)
}

func TestDamagedCheckpointsDoNotRewindAJobToItsLastEdit(t *testing.T) {
	t.Parallel()
	r, _, file := runBadEdit(t, "SET 'weir.checkpoint.guarantee' = 'at_least_once';")
	r.outlastRetention(file)
	r.crash()
	kept := fmt.Sprintf("chk-%010d-", r.savepoints(file)[0].Checkpoint)
	for _, manifest := range r.files("manifest.json") {
		if !strings.Contains(manifest, kept) {
			r.damageFile(r.dir, manifest)
		}
	}

	if _, wait := r.background("damaged", "run", file, "--take-over"); wait() != exitDecide {
		t.Error("the job has not refused to start")
	}
}

func TestRetentionWarningsIgnoreTheCheckpointOfTheLastEdit(t *testing.T) {
	t.Parallel()
	r, _, file := runBadEdit(t,
		"SET 'weir.checkpoint.guarantee' = 'at_least_once'; SET 'weir.kafka.partition_discovery' = '1s';")
	const offsetAtEdit = 2
	r.kafka.Until("a position after the edit", func(context.Context) error {
		r.order("ignored", -1)
		s := decoded[jobstatus.Status](t, r.says("v1", []string{"status", file, "-o", "json"}, exitFine))
		if len(s.Inputs) != 1 || s.Inputs[0].Position <= offsetAtEdit {
			return fmt.Errorf("the job watches %+v", s.Inputs)
		}
		return nil
	})
}

func TestAJobRestartsAfterItHasClaimedAnAutomaticSavepoint(t *testing.T) {
	t.Parallel()
	r, good, bad := runBadEdit(t, "")
	r.says("v1", []string{"stop", bad}, exitFine)
	last := r.awaitCommit(bad, func(*checkpoint.Manifest) bool { return true })
	saved := r.savepoints(good)[0].Name
	for range 2 {
		r.crash()
		r.crash, _ = r.background("processing", "run", good, "--take-over",
			"--from-savepoint", saved, "--claim", fmt.Sprint("--replay=", last.Checkpoint))
		r.outlastRetention(good)
	}
	r.awaitTotals("a=72 b=70")
}
