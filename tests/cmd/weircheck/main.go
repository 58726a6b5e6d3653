// Command weircheck feeds a job under test with page views and says whether it has done its work
// exactly once. It follows the job's output while the job runs, is killed, and recovers; see
// package internal/tool/verify for what it compares.
//
//	weircheck -brokers localhost:9092 -input views -passed passed -by-user by-user -by-page by-page \
//		-duration 1h -restart 20s
//
// The exit status is 0 if every record took effect exactly once, 1 if not, and 2 on bad usage.
// Without -duration and -count it writes no input and checks the existing records. SIGTERM or
// SIGINT ends the input, and a second signal exits without a verdict.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/weirstream/weir/internal/tool/verify"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// After the first signal, the default handling returns, so that a second one ends the process.
	context.AfterFunc(ctx, stop)
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// run writes input until -duration or -count is reached or ctx ends, and then waits for the
// remaining results. It returns the exit status.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	p, err := parse(args, stderr)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return 0
	case err != nil:
		fmt.Fprintln(stderr, "weircheck:", err)
		return 2
	}
	if err := awaitLedger(ctx, p); err != nil {
		fmt.Fprintln(stderr, "weircheck:", err)
		return 1
	}
	// A run that writes input must start with an empty input topic.
	if p.Duration > 0 || p.Count > 0 {
		if err := verify.Empty(p.Brokers, p.Config, p.Topics.Input); err != nil {
			fmt.Fprintln(stderr, "weircheck:", err)
			return 2
		}
	}
	p.OnPoll, p.EndOfInput = reporter(stderr), ctx.Done()
	v, err := verify.Run(context.WithoutCancel(ctx), p)
	fmt.Fprintln(stdout, v)
	if err != nil {
		fmt.Fprintln(stderr, "weircheck:", err)
	}
	if err != nil || !v.OK() {
		return 1
	}
	return 0
}

// awaitLedger waits up to p.Drain until the job has created its ledger topic.
func awaitLedger(ctx context.Context, p verify.Plan) error {
	if p.Topics.Ledger == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, p.Drain)
	defer cancel()
	for {
		tail, err := verify.NewTail(p.Brokers, p.Config, p.Topics.Ledger)
		if err == nil {
			return tail.Close()
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("cannot read the ledger topic %s; start the job first: %w", p.Topics.Ledger, err)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// parse turns the flags into a plan. At least one topic of results must be named.
func parse(args []string, stderr io.Writer) (verify.Plan, error) {
	p := verify.Plan{Config: verify.Config("weircheck"), Workload: verify.DefaultWorkload()}
	f := flag.NewFlagSet("weircheck", flag.ContinueOnError)
	f.SetOutput(stderr)
	brokers := f.String("brokers", "localhost:9092", "comma-separated `addresses` of the cluster")
	f.StringVar(&p.Topics.Input, "input", "views", "`topic` that the job reads")
	f.StringVar(&p.Topics.Passed, "passed", "", "`topic` of the valid views as they are")
	f.StringVar(&p.Topics.ByUser, "by-user", "", "`topic` of the totals by user")
	f.StringVar(&p.Topics.ByPage, "by-page", "", "`topic` of the totals by page")
	f.StringVar(&p.Topics.DeadLetters, "dead-letters", "", "`topic` of what is no view")
	f.StringVar(&p.Topics.Ledger, "ledger", "", "ledger `topic` of the job")
	f.BoolVar(&p.Unaligned, "unaligned", false, "allow unaligned checkpoints, which a pipeline with call can take")
	f.IntVar(&p.Rate, "rate", 1000, "views a second to feed; 0: as fast as possible")
	f.IntVar(&p.Count, "count", 0, "views to feed; 0: no bound")
	f.DurationVar(&p.Duration, "duration", 0, "how long to feed; 0: no bound")
	f.DurationVar(&p.Drain, "drain", time.Minute, "how long the job may take from the last view to its last effect")
	f.DurationVar(&p.Restart, "restart", 0, "about how often the readers pause and start again; 0: never")
	f.Uint64Var(&p.Workload.Seed, "seed", p.Workload.Seed, "seed of the views")
	f.IntVar(&p.Workload.Users, "users", p.Workload.Users, "number of users")
	f.Float64Var(&p.Workload.Poison, "poison", 0, "share of records that are no views")
	if err := f.Parse(args); err != nil {
		return p, err
	}
	p.Brokers = strings.Split(*brokers, ",")
	if t := p.Topics; t.Passed+t.ByUser+t.ByPage == "" {
		return p, errors.New("nothing to check: name the job's topics with -passed, -by-user or -by-page")
	}
	return p, nil
}

// reporter prints the progress every few seconds.
func reporter(w io.Writer) func(verify.Progress) {
	next := time.Now().Add(reportEvery)
	return func(p verify.Progress) {
		if now := time.Now(); now.After(next) {
			next = now.Add(reportEvery)
			fmt.Fprintf(w, "%d views in, %d effects seen, %d outstanding\n", p.Input, p.Effects, p.Outstanding)
		}
	}
}

const reportEvery = 5 * time.Second
