package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/weirstream/weir/tests/bench/proc"
)

// options are the flags.
type options struct {
	root, out, lock, perf string
	workloads, systems    string
	repeat                int
	scale                 float64
	add, redraw, inMemory bool
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}

// run parses the flags, and then measures the chosen workloads or redraws their stored results.
func run(ctx context.Context, args []string) error {
	var o options
	flags := flag.NewFlagSet("peers", flag.ContinueOnError)
	flags.StringVar(&o.root, "root", ".", "the project's folder")
	flags.StringVar(&o.out, "out", "bench-results", "directory for results, tables and plots")
	flags.StringVar(&o.workloads, "w", "", "workloads in the order that they are to be done in, such as 1,9-count, "+
		"or 9@20ms+1s with only these intervals between commits; all where it is empty")
	flags.StringVar(&o.systems, "systems", "", "only systems whose names contain one of these, separated by commas")
	flags.IntVar(&o.repeat, "repeat", 3, "how often each system runs")
	flags.Float64Var(&o.scale, "scale", 1, "share of the records, to try something out")
	flags.BoolVar(&o.add, "add", false,
		"go on with the results that are there until each system has run -repeat times, instead of beginning anew")
	flags.BoolVar(&o.redraw, "redraw", false, "measure nothing, write tables and plots from the results in -out")
	flags.BoolVar(&o.inMemory, "logs-in-memory", false,
		"the broker keeps its logs in /dev/shm, as if it had a disk of its own; W1 needs 8 GB there, 2-rare and W6 18")
	flags.StringVar(&o.lock, "lock", "",
		"file to lock while systems are measured, where others measure on this machine as well")
	flags.StringVar(&o.perf, "perf", "", "folder for profiles of Weir, made with perf")
	if err := flags.Parse(args); err != nil {
		return err
	}
	chosen, err := o.chosen()
	if err != nil {
		return err
	}
	if o.redraw {
		return o.redrawn(chosen)
	}
	if !slices.ContainsFunc(chosen, o.measures) {
		return fmt.Errorf("nothing to measure: no workload among them has a system named like -systems %q", o.systems)
	}
	b, err := o.open(ctx)
	if err != nil {
		return err
	}
	return errors.Join(b.all(ctx, chosen), b.broker.close(), os.RemoveAll(b.dir), os.RemoveAll(b.logs))
}

// chosen returns the requested workloads, in the order given. An item of -w may have its own commit
// intervals, as in 9@20ms+1s.
func (o options) chosen() (chosen []workload, err error) {
	all, names := workloads(), []string(nil)
	for _, w := range all {
		names = append(names, w.id)
	}
	ids := names
	if o.workloads != "" {
		ids = strings.Split(o.workloads, ",")
	}
	for _, id := range ids {
		id, own, has := strings.Cut(id, "@")
		at := slices.Index(names, id)
		if at < 0 {
			return nil, fmt.Errorf("there is no workload %s among %s", id, strings.Join(names, ", "))
		}
		if slices.ContainsFunc(chosen, func(w workload) bool { return w.id == id }) {
			return nil, fmt.Errorf("workload %s is named twice; several intervals are written as %[1]s@20ms+1s", id)
		}
		w := all[at].scaled(o.scale)
		if has {
			if w.intervals, err = durations(own); err != nil {
				return nil, fmt.Errorf("intervals of workload %s: %w", id, err)
			}
		}
		chosen = append(chosen, w)
	}
	return chosen, nil
}

// durations reads a list such as 20ms+1s. The intervals must differ and be whole milliseconds,
// because results are stored by that number. The least is 10 ms.
func durations(list string) (all []time.Duration, err error) {
	for text := range strings.SplitSeq(list, "+") {
		d, err := time.ParseDuration(text)
		if err != nil {
			return nil, err
		}
		if d < 10*time.Millisecond || d%time.Millisecond != 0 || slices.Contains(all, d) {
			return nil, fmt.Errorf("%s: each must be another one, in whole milliseconds from 10 on", text)
		}
		all = append(all, d)
	}
	return all, nil
}

// redrawn writes the tables and plots of the workloads from their stored results, and measures
// nothing. It skips a workload without results.
func (o options) redrawn(all []workload) error {
	for _, w := range all {
		r, err := readReport(o.out, w.id)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			err = o.publish(r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// measures reports whether the flags select any cell of w.
func (o options) measures(w workload) bool {
	return len(o.missing(w, nil)) > 0
}

// wanted reports whether -systems selects s. An empty flag selects all systems.
func (o options) wanted(s system) bool {
	name := strings.ToLower(s.name)
	return slices.ContainsFunc(strings.Split(strings.ToLower(o.systems), ","),
		func(part string) bool { return strings.Contains(name, part) })
}

// open builds the programs and starts the broker.
func (o options) open(ctx context.Context) (*bench, error) {
	cache, err := filepath.Abs(filepath.Join(o.root, ".cache", "peers"))
	if err != nil {
		return nil, err
	}
	programs, err := build(ctx, o.root, cache, o.perf != "")
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(cache, "run-")
	if err != nil {
		return nil, err
	}
	logs := filepath.Join(dir, "broker")
	if o.inMemory {
		logs = "/dev/shm/weir-peers-" + filepath.Base(dir)
	}
	kafka, err := startBroker(ctx, o.root, logs)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir), os.RemoveAll(logs))
	}
	return &bench{options: o, built: programs, broker: kafka, gate: gate{path: o.lock}, dir: dir, logs: logs},
		proc.Pin(ctx, kafka.pid, proc.BrokerCore)
}
