package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/weirstream/weir/tests/bench/proc"
)

// bench runs workloads on one broker.
type bench struct {
	options
	*built
	*broker
	gate
	// outlook estimates the remaining time for progress messages.
	outlook
	// dir holds the files of the runs, and is deleted at the end.
	dir string
	// logs is the broker's directory.
	logs string
	// warm is true once warmRecords has run, and practised once warmCommits has.
	warm, practised bool
}

// task is the part of a workload that remains to be measured.
type task struct {
	workload
	// about is the first line of the results file, which describes the conditions of the runs.
	about session
	// had are the earlier results that are kept.
	had []result
	// cells has one element for each run that is still to be made.
	cells []cell
}

// all measures the chosen workloads, one after the other.
func (b *bench) all(ctx context.Context, chosen []workload) error {
	var tasks []task
	for _, w := range chosen {
		t, err := b.task(ctx, w)
		if err != nil {
			return err
		}
		tasks = append(tasks, t)
		b.expect(t.cells)
	}
	fmt.Fprintln(os.Stderr, "peers:", b.outlook)
	for _, t := range tasks {
		err := b.workload(ctx, t)
		if ctx.Err() != nil {
			return errors.New("cut off; the same flags with -add go on from here")
		}
		if err != nil {
			return fmt.Errorf("workload %s: %w", t.id, err)
		}
	}
	return nil
}

// task returns the part of w that remains to be measured.
func (b *bench) task(ctx context.Context, w workload) (t task, err error) {
	t.workload = w
	if t.about, err = b.session(ctx, w); err != nil {
		return t, err
	}
	if b.add {
		if t.about, t.had, err = before(b.out, t.about); err != nil {
			return t, err
		}
	}
	t.cells = b.missing(w, t.had)
	return t, nil
}

// missing returns a cell for each run of w that is still to be made, in the order of the runs. The
// parameter had has the earlier results, each of which saves one run of its system and interval.
// Systems that -systems does not select are left out.
func (o options) missing(w workload, had []result) (all []cell) {
	type run struct {
		system   string
		interval int64
	}
	done := map[run]int{}
	for _, one := range had {
		done[run{one.System, one.Asked}]++
	}
	for turn := range o.repeat {
		for _, interval := range w.intervals {
			for _, c := range w.group(interval, turn) {
				if id := (run{c.name, interval.Milliseconds()}); done[id] > 0 {
					done[id]--
				} else if o.wanted(c.system) {
					all = append(all, c)
				}
			}
		}
	}
	return all
}

// workload measures the cells of t and publishes the results, even if it is interrupted.
func (b *bench) workload(ctx context.Context, t task) (err error) {
	r := &report{session: t.about, results: t.had, dir: b.out}
	if len(t.cells) > 0 {
		err = b.systems(ctx, t, r)
	}
	if len(r.results) == 0 {
		return err
	}
	return errors.Join(err, b.publish(r))
}

// systems runs the cells of t one after the other, and adds each result to r. The cells share one
// input topic, with two exceptions. A paced or grown run writes its own input while it runs. Each
// step of a scaling workload gets a new topic, because the steps may differ in their partitions.
func (b *bench) systems(ctx context.Context, t task, r *report) error {
	in := "in-" + t.id
	if err := errors.Join(b.withLoads(t.cells), b.enter(ctx)); err != nil {
		return err
	}
	if err := b.warmUp(ctx, t.workload); err != nil {
		return err
	}
	if !t.paced && !t.grown && t.steps == nil {
		if err := b.provide(ctx, in, t.workload); err != nil {
			return err
		}
	}
	for i, c := range t.cells {
		if err := b.enter(ctx); err != nil {
			return err
		}
		if t.steps != nil {
			before := in
			in = fmt.Sprint("in-", t.id, i)
			if err := errors.Join(b.remove(ctx, before), b.provide(ctx, in, c.workload)); err != nil {
				return err
			}
		}
		began := time.Now() // excludes the wait for the lock
		one, err := b.one(ctx, in, c)
		if err == nil {
			b.did(c, time.Since(began))
			fmt.Fprintf(os.Stderr, "%s\npeers: %s\n", r.progress(one), b.outlook)
			err = r.add(one)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	return b.remove(ctx, in)
}

// provide creates and fills the input topic of a workload.
func (b *bench) provide(ctx context.Context, in string, w workload) error {
	if err := b.create(ctx, in, w.partitions()); err != nil {
		return err
	}
	return b.fill(ctx, in, w)
}

// session describes the conditions under which w is about to be measured: the machine, the versions
// and the installed size of each system.
func (b *bench) session(ctx context.Context, w workload) (session, error) {
	s := session{Workload: w.id, Title: w.title, Records: w.records, Keys: w.keys,
		Began: time.Now().UTC().Truncate(time.Second), Machine: proc.Machine(),
		Versions: append(b.versions(ctx, b.root), "the broker with G1 and rare pauses"), Installed: map[string]float64{}}
	if b.inMemory {
		s.Versions = append(s.Versions, "the broker's logs in memory")
	}
	for _, system := range w.systems {
		mb, err := b.installed(ctx, system.program)
		if err != nil {
			return s, err
		}
		s.Installed[system.name] = mb
	}
	return s, nil
}

// one measures one cell, with its own topics and directories. A failure of the system under test
// makes the result void. An error means that the harness failed.
func (b *bench) one(ctx context.Context, in string, c cell) (result, error) {
	defer b.leave()
	app := fmt.Sprintf("peers-%08x", rand.Uint32())
	port, err := freePort(ctx)
	if err != nil {
		return result{}, err
	}
	j := job{
		app: app, broker: b.addr, in: in, out: app + "-out", dir: filepath.Join(b.dir, app),
		store: filepath.Join(b.dir, app, "checkpoints"), port: port,
	}
	r := result{System: c.name, Asked: c.interval.Milliseconds(), Load: load(), At: time.Now().UTC().Truncate(time.Second)}
	defer os.RemoveAll(j.dir)
	for i := 1; i < c.sinks; i++ {
		if err := b.create(ctx, j.more(i), c.partitions()); err != nil {
			return r, err
		}
	}
	if err := errors.Join(os.Mkdir(j.dir, 0o755), b.create(ctx, j.out, c.partitions()),
		proc.Pin(ctx, b.pid, proc.BrokerCore), proc.Pin(ctx, os.Getpid(), proc.BrokerCore)); err != nil {
		return r, err
	}
	measure := b.preloaded
	switch {
	case c.killed:
		j.in, measure = app+"-in", b.killed
	case c.paced:
		j.in, measure = app+"-in", b.paced
	case c.grown:
		j.in, measure = app+"-in", b.grown
	}
	began, before := time.Now(), proc.Stolen()
	if fault := measure(ctx, c, j, &r); fault != nil {
		r.Void = fault.Error()
	}
	r.Stolen = (proc.Stolen() - before) / time.Since(began).Seconds()
	return r, errors.Join(ctx.Err(), proc.Pin(ctx, os.Getpid(), proc.AllCores), b.remove(ctx, app))
}

// preloaded measures a cell whose whole input is already in the topic.
func (b *bench) preloaded(ctx context.Context, c cell, j job, r *result) error {
	p, err := b.start(ctx, c, j)
	if err != nil {
		return err
	}
	w, err := b.watch(ctx, p, c, j)
	r.Checkpoint, _ = w.taken.mean(checkpoints{})
	return b.conclude(ctx, c, j, r, w, p.end(err))
}

// conclude fills r from the observations in w, and checks the output with the oracle. If the run
// failed with fault, it returns that without checking.
func (b *bench) conclude(ctx context.Context, c cell, j job, r *result, w watched, fault error) (err error) {
	r.PeakMB = w.peakMB
	if len(w.moments) > 0 {
		r.FirstCommit = w.moments[0].at.Seconds()
	}
	if fault != nil {
		return fault
	}
	if err := proc.Pin(ctx, os.Getpid(), proc.AllCores); err != nil {
		return err
	}
	o := newOracle(c.workload)
	if counts, ok := o.(*countOracle); ok {
		counts.cut = w.cut // only counting runs are cut short
	}
	if err := b.judge(ctx, j.out, o); err != nil {
		return err
	}
	for i := 1; i < c.sinks; i++ {
		if err := b.judge(ctx, j.more(i), newOracle(c.workload)); err != nil {
			return fmt.Errorf("sink %d: %w", i+1, err)
		}
	}
	if w.cut && len(w.moments) > 0 {
		r.Done = float64(w.moments[len(w.moments)-1].committed) / float64(c.records)
	}
	r.figures, err = steady(w.moments, c.start(), c.interval)
	return err
}
