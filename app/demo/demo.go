// Package demo implements the command "weir demo", which kills a job again and again while an
// independent check watches its output.
//
// The demo generates page views and orders, runs the pipeline in a child process, and kills that
// process every few seconds. Packages verify and sales compare what a read_committed reader sees
// with results that they compute directly from the input. The broker is embedded in this process,
// unless a cluster is given.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/internal/tool/instance"
	"github.com/weirstream/weir/internal/tool/verify"
	"github.com/weirstream/weir/internal/tool/verify/sales"
)

// Options of a demo.
type Options struct {
	// Brokers is the cluster to use; empty for one inside the process.
	Brokers []string
	// Duration is how long page views are generated, at Rate per second. KillEvery is the mean time
	// between kills of the instance.
	Duration, KillEvery time.Duration
	Rate                int
	// Command is the command line that starts an instance, such as "weir run -f". The demo appends
	// the path of the pipeline file.
	Command []string
	// Out receives the live view. Live is true for a terminal whose lines can be overwritten. Color
	// is true if Out shows colors.
	Out         io.Writer
	Live, Color bool
	// Keep preserves the instance's directory for inspection.
	Keep bool
}

// Result of a demo.
type Result struct {
	// Verdict is the outcome of the check of the page views. Sales is that of the orders, which
	// pipeline.yaml joins with their products and sums up in windows.
	Verdict verify.Verdict
	Sales   sales.Verdict
	Kills   int64
	// Dir is the instance's directory, if it was kept.
	Dir string
}

// OK reports whether all results are right.
func (r Result) OK() bool { return r.Verdict.OK() && r.Sales.OK() }

const (
	// poison is the share of page views that are not JSON and become dead letters.
	poison = 0.0005
	// drainWithin is how long the checks wait for outstanding results after the input has ended.
	drainWithin = time.Minute
	stopWithin  = 20 * time.Second
	replication = 3
)

// Run runs the demo. The result is meaningful even with an error. If ctx ends during the run, there
// is no verdict, and only cleanup errors are returned.
func Run(ctx context.Context, o Options) (r Result, err error) {
	brokers, stop, err := brokersOf(o)
	if err != nil {
		return r, err
	}
	defer stop()
	dir, err := os.MkdirTemp("", "weir-demo-")
	if err != nil {
		return r, fmt.Errorf("directory for the instance: %w", err)
	}
	p := newPipeline(fmt.Sprintf("weir-demo-%x", time.Now().UnixNano()&0xffffffff), brokers, dir)
	conf := verify.Config("weir-demo")
	if err := verify.CreateTopics(brokers, conf, replication, p.partitions()); err != nil {
		return r, errors.Join(err, os.RemoveAll(p.Dir))
	}
	r, err = run(ctx, o, p)
	if ctx.Err() != nil {
		r, err = Result{}, nil
	} else if err != nil || !r.OK() {
		o.Keep = true // to find out why
	}
	if o.Keep {
		r.Dir = p.Dir
		return r, err
	}
	return r, errors.Join(p.cleanUp(o), os.RemoveAll(p.Dir))
}

// brokersOf returns o.Brokers, or starts an embedded broker if there are none.
func brokersOf(o Options) (brokers []string, stop func(), err error) {
	if len(o.Brokers) > 0 {
		return o.Brokers, func() {}, nil
	}
	b, err := embedded.Start()
	if err != nil {
		return nil, nil, err
	}
	return b.Brokers(), b.Close, nil
}

// cleanUp deletes the demo's topics from an external cluster.
func (p pipeline) cleanUp(o Options) error {
	if len(o.Brokers) == 0 {
		return nil
	}
	return verify.DeleteTopics(p.Brokers, verify.Config("weir-demo"), slices.Collect(maps.Keys(p.partitions()))...)
}

// run starts the instance and its web page, and checks the instance.
func run(ctx context.Context, o Options, p pipeline) (r Result, err error) {
	file, err := p.write()
	if err != nil {
		return r, err
	}
	orders, err := sales.Start(p.Brokers, verify.Config("weir-demo"), p.Sales, partitions)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, orders.Close()) }()
	i, err := instance.New(filepath.Join(p.Dir, "weir.log"), nil, append(o.Command, file)...)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, i.Stop(stopWithin), i.Close()) }()
	web, err := servePage(ctx, i.Address)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, web.close()) }()
	if err := i.Start(); err != nil {
		return r, err
	}
	fmt.Fprintf(o.Out, "watch the job at %s\n", web.url)
	return check(ctx, o, p, &victim{Instance: i}, orders)
}

// check feeds the running instance, kills it again and again, and judges its output. The kills, the
// check of the page views and the check of the orders run concurrently.
func check(ctx context.Context, o Options, p pipeline, v *victim, orders *sales.Check) (r Result, err error) {
	view := newView(o, &v.kills)
	defer view.end()
	views := verify.DefaultWorkload()
	views.Poison = poison
	g, checking := errgroup.WithContext(ctx)
	g.Go(func() error {
		tormenting, cancel := context.WithTimeout(checking, o.Duration)
		defer cancel()
		return v.torment(tormenting, o.KillEvery, uint64(time.Now().UnixNano()))
	})
	g.Go(func() (err error) {
		r.Verdict, err = verify.Run(checking, verify.Plan{Brokers: p.Brokers, Config: verify.Config("weir-demo"),
			Topics:   p.Topics,
			Workload: views, Rate: o.Rate, Duration: o.Duration, Drain: drainWithin, OnPoll: view.progress})
		return err
	})
	g.Go(func() (err error) {
		r.Sales, err = orders.Run(checking, o.Duration, drainWithin)
		return err
	})
	err = g.Wait()
	r.Kills = v.kills.Load()
	return r, err
}
