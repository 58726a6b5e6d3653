package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/weirstream/weir/tests/bench/proc"
)

// outage is the time without results after a process is killed, in seconds since the kill.
type outage struct {
	// Back is when every partition, including the victim's, had the result of a record sent after
	// the kill.
	Back float64 `json:"back_s,omitempty"`
	// First is when the first partition had one.
	First float64 `json:"first_back_s,omitempty"`
}

// killing kills a process once results arrive steadily, and measures when they resume.
type killing struct {
	// usual is the highest latency of a healthy system.
	usual time.Duration
	// after is the delay from a result to the kill. Results appear just after a commit. Without the
	// delay, the kill would leave the least possible work to repeat, and the outage would look too
	// short.
	after time.Duration
	// aim chooses the victim. It is separate from kill, so that its duration is not part of the
	// outage.
	aim, kill func()
	// at is the time of the kill, and zero before it.
	at time.Time
	// fresh has, for each partition, the scheduled send time of the record with the latest result.
	fresh [partitions]time.Time
	// back has, for each partition, the time from the kill to the first result of a record that was
	// sent after it. It is 0 until then.
	back [partitions]time.Duration
}

// take handles a result that has arrived at the time now, for a record that was scheduled at due.
// Before the kill, it waits until every partition has a result no older than k.usual, and then
// kills the victim. Afterwards it notes when each partition is back.
func (k *killing) take(partition int32, due, now time.Time) {
	if k.at.IsZero() {
		k.fresh[partition] = due
		if !slices.ContainsFunc(k.fresh[:], func(t time.Time) bool { return now.Sub(t) > k.usual }) {
			later := time.After(k.after)
			k.aim()
			<-later
			k.at = time.Now()
			k.kill()
		}
	} else if k.back[partition] == 0 && due.After(k.at) {
		k.back[partition] = now.Sub(k.at)
	}
}

func (k *killing) outage() (outage, error) {
	if k.at.IsZero() {
		return outage{}, errors.New("results never came steadily, so nothing was killed")
	}
	if slices.Contains(k.back[:], 0) {
		return outage{}, errors.New("the input ended before the kill")
	}
	return outage{Back: slices.Max(k.back[:]).Seconds(), First: slices.Min(k.back[:]).Seconds()}, nil
}

// members are the processes of a job.
type members struct {
	*bench
	cell
	jobs []job
	all  []*process
	// victim is the index in jobs and all of the process to kill.
	victim int
}

// join starts all processes, each with a directory of its own.
func (m *members) join(ctx context.Context, j job) error {
	for i := range m.processes() {
		own := j
		own.instance, own.dir = i, filepath.Join(j.dir, fmt.Sprint(i))
		port, err := freePort(ctx)
		other, err2 := freePort(ctx)
		if err := errors.Join(err, err2, os.Mkdir(own.dir, 0o755)); err != nil {
			return err
		}
		own.port = port
		if m.instances > 1 {
			j.peers = append(j.peers, fmt.Sprint("127.0.0.1:", other))
		}
		m.jobs = append(m.jobs, own)
	}
	for i := range m.jobs {
		m.jobs[i].peers = j.peers
		p, err := m.start(ctx, m.cell, m.jobs[i])
		if err != nil {
			return err
		}
		m.all = append(m.all, p)
	}
	return nil
}

// aim sets m.victim. In a Flink cluster that is a task manager that has work. In a Weir cluster it
// is the coordinator, or a follower if the cell asks for one. Otherwise it stays the first process.
func (m *members) aim(ctx context.Context) error {
	if m.managed() {
		return m.aimAtWorker(ctx)
	}
	if m.program != runsWeir || m.instances == 1 {
		return nil
	}
	for i, j := range m.jobs {
		coordinates, err := j.metrics(ctx, "\nweir_cluster_coordinator")
		if err != nil {
			return err
		}
		// The metric is 1 on the coordinator, which is the victim unless the system asks for a
		// follower.
		if (coordinates[0] == 1) != m.follower {
			m.victim = i
			return nil
		}
	}
	return errors.New("no instance has the role of the victim")
}

// lose kills the victim. A single instance is restarted at once.
func (m *members) lose(ctx context.Context) error {
	_ = m.all[m.victim].end(nil)
	if m.instances > 1 {
		return nil
	}
	m.jobs[0].resumes = true
	p, err := m.start(ctx, m.cell, m.jobs[0])
	if err == nil {
		m.all[0] = p
	}
	return err
}

// survived fails if a process has exited without being killed, because that would distort the
// outage.
func (m *members) survived() error {
	for i, p := range m.all {
		// The victim is expected to be gone, unless it is a single instance, which was restarted.
		if _, running := proc.Used(p.cmd.Process.Pid); !running && (i != m.victim || m.instances == 1) {
			return fmt.Errorf("process %d has ended by itself", i)
		}
	}
	return nil
}

// killed measures a cell in which a process is killed.
func (b *bench) killed(ctx context.Context, c cell, j job, r *result) error {
	if err := b.create(ctx, j.in, c.partitions()); err != nil {
		return err
	}
	if c.managed() {
		// A Flink cluster runs four JVMs on one core. Their JIT compilers are busy for so long that
		// the usual input may end before results are steady.
		c.records *= 2
	}
	m := &members{bench: b, cell: c}
	err := m.join(ctx, j)
	if err == nil {
		var missed, lost error
		k := &killing{usual: time.Second + 2*c.interval, after: c.interval / 2}
		k.aim, k.kill = func() { missed = m.aim(ctx) }, func() { lost = m.lose(ctx) }
		err = newStream(c.workload, k.take).flow(ctx, j)
		if err = errors.Join(err, missed, lost, m.survived()); err == nil {
			r.outage, err = k.outage()
		}
	}
	for _, p := range m.all {
		err = p.end(err)
	}
	if err != nil {
		return err
	}
	return b.judge(ctx, j.out, newOracle(c.workload))
}
