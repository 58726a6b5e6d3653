// Command franz is a minimal franz-go program that copies a topic exactly once. It is the baseline
// for Weir's pass-through.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "franz:", err)
		os.Exit(1)
	}
}

// run copies the topic in one transaction for each interval, until an error occurs.
func run(ctx context.Context, args []string) error {
	fs := flag.NewFlagSet("franz", flag.ContinueOnError)
	brokers := fs.String("brokers", "", "bootstrap broker")
	in := fs.String("in", "", "topic to read")
	out := fs.String("out", "", "topic to write")
	app := fs.String("app", "", "consumer group and transactional ID")
	interval := fs.Duration("interval", time.Second, "time between two commits")
	if err := fs.Parse(args); err != nil {
		return err
	}
	options := []kgo.Opt{
		kgo.SeedBrokers(*brokers), kgo.ConsumerGroup(*app), kgo.TransactionalID(*app), kgo.ConsumeTopics(*in),
		kgo.DefaultProduceTopic(*out),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxPartitionBytes(1 << 20), kgo.ProducerBatchMaxBytes(256 << 10), kgo.ProducerLinger(5 * time.Millisecond),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)),
		kgo.MaxBufferedRecords(50_000),
	}
	session, err := kgo.NewGroupTransactSession(options...)
	if err != nil {
		return err
	}
	defer session.Close()
	for began := time.Now(); ; { // keep a fixed schedule, however long a commit takes
		if err := transaction(ctx, session, *interval-time.Since(began)%*interval); err != nil {
			return err
		}
	}
}

// transaction copies records for the duration within, and commits them. A write that fails makes
// the commit fail.
func transaction(ctx context.Context, s *kgo.GroupTransactSession, within time.Duration) error {
	if err := s.Begin(); err != nil {
		return err
	}
	reading, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for reading.Err() == nil {
		fetched := s.PollRecords(reading, 5000)
		if err := fetched.Err(); err != nil && reading.Err() == nil {
			return err
		}
		fetched.EachRecord(func(r *kgo.Record) { s.Produce(ctx, &kgo.Record{Key: r.Key, Value: r.Value}, nil) })
	}
	committed, err := s.End(ctx, kgo.TryCommit)
	if err == nil && !committed {
		fmt.Fprintln(os.Stderr, "franz: a transaction was aborted and its records are read again")
	}
	return err
}
