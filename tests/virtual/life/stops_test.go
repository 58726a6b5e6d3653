package life

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/virtual/internal/rig"
	"github.com/weirstream/weir/tests/virtual/process"
)

// The operation stop keeps the job down while a growing table changes, gains partitions and is
// compacted. The job must then give the right rows, or exit with advice that leads to them.

// tombstoneRetention is the delete.retention.ms of the growing tables.
const tombstoneRetention = 10 * time.Second

// markDelay is how much older than the stop the job's last look at the end of a partition may be: a
// fetch waits, and a crash loses the time since the last checkpoint.
const markDelay = 4 * time.Second

func TestLivesWithStops(t *testing.T) { runTheme(t, "stops", 1, 2) }

func (l *life) stop(o operation) {
	if !grows(o.topic) {
		l.t.Fatalf("only %s and %s can change during a stop", members, visitors)
	}
	s, table := l.services, o.topic
	l.shuffle(o)
	l.change(func() {
		began := time.Now()
		flags := l.bringDown(o)
		if o.has("grown") {
			s.grow(table, o.numbers["rows"], func() {})
		}
		s.shuffle(table)
		time.Sleep(time.Duration(o.numbers["seconds"]) * time.Second)
		l.trade(o)
		if o.has("compacted") {
			l.damage.lostInput = true
			l.broker.setPolicy(table, "compact")
		}

		hasGap := l.broker.hasUnreadGap(table)
		l.markRecomputing(table)
		l.job.start(l.script, flags...)
		switch stopped := l.awaitCatchUp(); {
		case stopped == nil && hasGap:
			l.counts["gaps passed"]++
		case stopped == nil:
			l.counts["starts without a gap"]++
		case !hasGap || time.Since(began)+markDelay < tombstoneRetention:
			l.t.Fatalf("a sound job has stopped:\n%s", stopped.Stderr.Tail())
		default:
			l.counts["stops at a gap"]++
			l.repairGap(table, stopped.Stderr.String(), flags)
		}
	})
}

// bringDown ends all instances, and returns the flags for their next start.
func (l *life) bringDown(o operation) (flags []string) {
	if o.has("crash") {
		for _, i := range l.job.instances {
			l.job.kill(i)
		}
	} else {
		l.job.stopAll()
	}
	if !o.has("restore") {
		return nil
	}

	name := "stop-" + time.Now().UTC().Format("150405")
	args := []string{"savepoint", "create", l.job.fileOf(l.script), name, "--state-dir", l.t.TempDir(), "--parallelism=1"}
	create := process.Start(l.t, l.job.log, append(args, l.job.instances[0].flags...)...)
	if create.Wait() != 0 {
		l.t.Fatal(create.Stderr.Tail())
	}
	return []string{"--from-savepoint=" + name}
}

// awaitCatchUp waits until the job has committed all input, and then returns nil. If an instance exits
// for an administrator, it ends the others, and returns that one.
func (l *life) awaitCatchUp() (stopped *process.Process) {
	must(l.t, rig.Poll{Within: patience, Every: 250 * time.Millisecond}.Until(func() error {
		for _, i := range l.job.instances {
			if i.running.Ended() {
				stopped = i.running
				return nil
			}
		}
		return l.checkLag()
	}))
	if stopped == nil {
		return nil
	}
	if status := stopped.Wait(); status != statusRefused {
		l.t.Fatalf("the job has exited with status %d:\n%s", status, stopped.Stderr.Tail())
	}
	for _, i := range l.job.instances {
		if !i.running.Ended() {
			i.running.Kill()
		}
		i.running = nil
	}
	return stopped
}

// repairGap does what a job has printed at a gap. flags are those of its last start.
func (l *life) repairGap(table, said string, flags []string) {
	command, reload := continueAnyway.FindStringSubmatch(said), advisedReload.FindStringSubmatch(said)
	if command == nil || reload == nil || !strings.Contains(said, "gained partitions, first write the tombstones") {
		l.t.Fatalf("the job gives no advice:\n%s", said)
	}
	if len(l.broker.PartitionInfos(table)) > partitions {
		l.counts["tombstones written again"]++
		l.services.deleteAgain(table)
	}

	words := strings.Fields(command[1])
	l.job.start(l.script, append(flags, strings.Trim(words[len(words)-1], "'"))...)
	l.job.await(l.checkLag)
	args := slices.Concat([]string{"rebuild", "--yes"}, strings.Fields(reload[1]))
	l.decode(l.follow(operation{}, l.script, args...), new(any))
	l.restart(operation{})
}

// shuffle is the operation that changes a growing table while the job runs.
func (l *life) shuffle(o operation) {
	l.settle()
	l.services.shuffle(o.topic)
	l.settleCounts(o.topic)
}

// shuffle adds rows to a growing table, and then updates or deletes about half of its rows.
func (s *services) shuffle(table string) {
	s.keep(s.anchors(table))
	s.keep(s.rowInEachPartition(table, (len(s.history)+1)*100_000))
	s.keep(s.updates(table))
	// kfake never compacts the last batch of a partition, so further rows follow the tombstones.
	s.keep(s.rowInEachPartition(table, (len(s.history)+1)*100_000))
}

// deleteAgain writes the tombstone of each deleted row of a growing table once more.
func (s *services) deleteAgain(table string) {
	var deletes []change
	for _, id := range slices.Sorted(maps.Keys(s.deleted[table])) {
		deletes = append(deletes, change{input: table, id: id, deleted: true})
	}
	s.send(deletes)
}

// hasUnreadGap reports whether a topic without transactions lacks offsets that the job has not committed.
func (b *broker) hasUnreadGap(topic string) bool {
	commits, missing := b.GroupInfo(jobName).Commits[topic], int64(0)
	for _, p := range b.PartitionInfos(topic) {
		missing += p.HighWatermark - commits[p.Partition].Offset
	}
	for _, r := range b.ReadAll(topic) {
		if r.Offset >= commits[r.Partition].Offset {
			missing--
		}
	}
	return missing > 0
}
