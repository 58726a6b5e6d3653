//go:build integration

package chaos

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

// TestASQLDeploymentAtRandom draws faults of pods, preloads, standbys, brokers, a service and a
// database. The job is shop.sql. Its checkpoints are in S3, or with STORE=kafka in a topic.
func TestASQLDeploymentAtRandom(t *testing.T) {
	testrun.OnlyLong(t, "TestClusterAtRandom and TestASQLJobIsUpgradedBetweenKills")
	s := startShopJob(t)
	s.injectRounds(slices.Concat(s.podFaults(), s.preloadFaults()), kafkaFaults(), s.outages(), s.readState)
	s.judge()
}

func (s *shopJob) outages() []fault {
	return []fault{
		{"service down", 2, func(b *bed) {
			s.serviceDown.Store(true)
			b.wait(b.between(100*time.Millisecond, 3*time.Second))
			s.serviceDown.Store(false)
		}},
		{"database restarted", 2, func(*bed) {
			s.db.Crash()
			s.db.Recover()
		}},
	}
}

func (d *deployment) podFaults() []fault {
	return []fault{
		{"coordinator killed", 6, func(b *bed) { d.replace(b.with(jobstatus.RoleCoordinator)) }},
		{"worker killed", 6, func(b *bed) { d.replace(b.with(jobstatus.RoleWorker)) }},
		{"pod paused", 4, func(b *bed) { b.pause(b.anyMember(), b.between(100*time.Millisecond, 6*time.Second)) }},
		{"all pods killed", 1, func(*bed) { d.replace(d.members...) }},
		{"pod rolled", 4, func(*bed) {
			old := d.settledPod()
			d.awaitHTTP(d.add(1)[0])
			d.must(old.Signal(syscall.SIGTERM))
			d.awaitExit(old)
		}},
	}
}

func (d *deployment) preloadFaults() []fault {
	return []fault{
		{"preload: receiver killed", 3, func(*bed) {
			d.duringPreload(func(_, receiver *member) { d.replace(receiver) })
		}},
		{"preload: stopping pod killed", 3, func(*bed) {
			d.duringPreload(func(old, _ *member) { d.killPods(old) })
		}},
		{"preload: receiver paused", 2, func(b *bed) {
			d.duringPreload(func(_, receiver *member) { b.pause(receiver, b.between(0, 3*time.Second)) })
		}},
		{"preload: connections to Kafka cut", 2, func(b *bed) {
			d.duringPreload(func(_, _ *member) { b.cutKafka() })
		}},
		{"standby: files damaged, then a pod killed", 3, func(*bed) {
			victim := d.settledPod()
			d.kafka.Until("a file of a standby", func(context.Context) error { return d.damagePreloads() })
			d.replace(victim)
		}},
	}
}

// settledPod waits until the cluster is whole, and returns any pod.
func (d *deployment) settledPod() *member {
	d.with(jobstatus.RoleCoordinator)
	return d.anyMember()
}

// replace kills pods, and starts as many on empty disks.
func (d *deployment) replace(pods ...*member) {
	d.killPods(pods...)
	d.add(len(pods))
}

// duringPreload replaces a pod by a new one, and calls strike as soon as the new one reports its preload.
func (d *deployment) duringPreload(strike func(old, receiver *member)) {
	old := d.settledPod()
	receiver := d.add(1)[0]
	d.kafka.Until("the preload of "+receiver.id, func(ctx context.Context) error {
		s, err := receiver.status(ctx)
		if err == nil && (s.Peers == nil || s.Peers.Preload == nil) {
			return fs.ErrNotExist
		}
		return err
	})

	d.must(old.Signal(syscall.SIGTERM))
	d.wait(d.between(0, 200*time.Millisecond))
	strike(old, receiver)
	if old.Exited() != nil {
		d.awaitExit(old)
	}
}

// awaitExit waits for a pod that stops. Other faults may disturb the stop, so any status is right.
func (d *deployment) awaitExit(old *member) {
	select {
	case err := <-old.Exited():
		_ = old.Ended(err)
	case <-time.After(recovery):
		d.stuck("%s has not stopped within %v", old.id, recovery)
	}
	d.members = d.except(old)
}

// damagePreloads overwrites the preloaded files of all pods with zeros. It fails if there is none.
func (d *deployment) damagePreloads() error {
	result := fs.ErrNotExist
	for _, m := range d.members {
		files, err := filepath.Glob(filepath.Join(d.Dir, m.id, d.Job, ".weir-scratch-*", "[0-9a-f]*"))
		d.must(err)
		for _, file := range files {
			if zero(file) == nil {
				result = nil
			}
		}
	}
	return result
}

// zero replaces a file by zeros. It leaves other hard links alone, since a running subtask may use one.
func zero(file string) error {
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	if err := os.Remove(file); err != nil {
		return err
	}
	return os.WriteFile(file, make([]byte, info.Size()), 0o600)
}
