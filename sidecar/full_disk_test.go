package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

func TestAnInstanceWithAFullDiskGivesItsSubtasksAway(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 2, 2).steady()
		for _, m := range g.members {
			dir := m.settings.State.Dir
			testrun.Require(t, "CAP_SYS_ADMIN to mount a tmpfs", syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=48m"))
			t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
			m.settings.Cluster.ServiceTimeout, m.settings.Timeouts.Transaction = 400*time.Millisecond, 15*time.Minute
		}
		awaitSubtasks := func(m *instance, want int) {
			g.produce(100)
			g.awaitCopies()
			g.e.Until(fmt.Sprint(want, " subtasks"), func(context.Context) error {
				if s := m.job.Own(); len(s.Subtasks) != want {
					return fmt.Errorf("%s has %d", s.Instance, len(s.Subtasks))
				}
				return nil
			})
		}
		g.startAll()

		for _, role := range []jobstatus.Role{jobstatus.RoleWorker, jobstatus.RoleCoordinator} {
			m := g.role(role)
			awaitSubtasks(m, 1)
			filler := filepath.Join(m.settings.State.Dir, "filler")
			if err := os.WriteFile(filler, make([]byte, 48<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
				t.Fatalf("filling the disk ended with %v", err)
			}
			awaitSubtasks(m, 0)

			if err := os.Remove(filler); err != nil {
				t.Fatal(err)
			}
			awaitSubtasks(m, 1)
		}
		g.stopAll()
		g.check()
	})
}
