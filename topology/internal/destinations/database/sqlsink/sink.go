package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/report/seldom"
)

// maxTableAge is how long the description of the table is used while nothing fails.
const maxTableAge = 5 * time.Second

// Sink copies an output topic to a table of PostgreSQL or MySQL. Each partition has a writer, which
// stores its offset in the same transaction as its rows, and resumes from there. The writers share
// a pool of connections.
type Sink struct {
	target  *sqltable.Spec
	dialect *dialect
	connect connector
	logger  *slog.Logger
	// topic is the output topic that the sink copies to the table. tombstones tells what its
	// tombstones mean.
	topic      string
	tombstones destination.Tombstones
	// netChanges is destination.Env.NetChanges.
	netChanges bool
	// deliveries records in the checkpoint store which topics the job has begun to copy. That keeps a
	// table that has lost its cursors from getting the records twice; see copied.go. It may be nil.
	deliveries destination.Deliveries
	// openLog connects to the topic, for a writer that needs records of other partitions. others
	// opens the job's other sinks that write a table.
	openLog func(context.Context) (destination.Log, error)
	others  func() []destination.Destination
	// database is equal for sinks whose tables one connection reaches. It may hold a password.
	database string
	// A change is parked if it has to wait for another one. One that has been parked for
	// searchAfter causes a search for changes that wait for each other. After lastingAfter, it is
	// reported or rejected.
	searchAfter, lastingAfter time.Duration
	// idle holds the connections that no writer uses.
	idle chan *conn
	// table is the latest description of the table, or nil.
	table     atomic.Pointer[table]
	spellings spellings
	// origin identifies the topic's Kafka cluster; see clusters.go.
	origin destination.Origin
	// warned has the logged messages of table.warnings.
	warned sync.Map
	// rejecting limits the rate of warnings about rejected records. deleting does so for rows that were
	// deleted and inserted again, to resolve parked changes that wait for each other.
	rejecting, deleting seldom.Log

	// Each of these guards a warning that is logged only once.
	leavingOut, skippingGenerated, lackingClusters, keepingWholeKeys sync.Once
	deletingTransiently, mergingKeys                                 sync.Once
}

func newSink(d *dialect, database string, target *sqltable.Spec, env destination.Env, connect connector) *Sink {
	s := &Sink{
		dialect: d, database: database, connect: connect,
		target: target, logger: env.Logger, topic: env.Topic, tombstones: env.Tombstones,
		netChanges: env.NetChanges, deliveries: env.Deliveries, idle: make(chan *conn, maxConnections),
		openLog: env.OpenLog, others: env.Others, searchAfter: searchAfter, lastingAfter: lastingAfter,
	}
	for range maxConnections {
		s.idle <- new(conn)
	}
	return s
}

// Writer implements destination.Destination.
func (s *Sink) Writer(int32) destination.Writer { return &writer{sink: s, limit: s.target.Batch} }

// Close implements destination.Destination.
func (s *Sink) Close() { s.closeIdle() }

func (s *Sink) closeIdle() {
	for range maxConnections {
		select {
		case c := <-s.idle:
			c.disconnect()
			s.idle <- c
		default:
		}
	}
}

// use calls f with a connection of the pool, and connects first if needed. It takes two contexts, so
// that a shutdown can end the wait for a connection and still let a running transaction finish:
//
//   - ctx limits only the wait for a free connection.
//   - requests, with the sink's timeout added, limits the connecting and is passed to f.
func (s *Sink) use(ctx, requests context.Context, f func(context.Context, *conn) error) (err error) {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var c *conn
	select {
	case c = <-s.idle:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { s.idle <- c }()
	requests, cancel := context.WithTimeout(requests, s.target.Timeout)
	defer cancel()
	if c.session == nil || c.isClosed() || c.isOutdated() {
		c.disconnect()
		if err := s.reconnect(requests, c); err != nil {
			return err
		}
	}
	err = f(requests, c)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("%s has not responded within %s.timeout, %v: %w",
			s.dialect.label, s.dialect.section, duration.Format(s.target.Timeout), err)
	case c.isClosed():
		err = fmt.Errorf("the connection to %s is lost: %w", s.dialect.label, err)
	}
	s.discardAfter(err, c)
	return err
}

func (s *Sink) reconnect(ctx context.Context, c *conn) error {
	fresh, err := s.connect(ctx, &c.batch)
	if err != nil {
		return err
	}
	c.disconnect()
	c.session = fresh
	return nil
}

// discardAfter drops the description and the connections that a failure on c puts in doubt. A
// refused record and a wait for another partition are normal results, and leave both as they are.
func (s *Sink) discardAfter(err error, c *conn) {
	if s.dialect.isRefusal(err) || errors.Is(err, destination.ErrWaiting) || errors.As(err, new(*destination.Error)) {
		return
	}
	s.table.Store(nil)
	if c.isClosed() { // a restart or a failover has broken the others too
		s.closeIdle()
	}
	c.disconnect() // the server may have become a standby
}

// otherSinks opens the job's other sinks that write a table.
func (s *Sink) otherSinks() (sinks []*Sink) {
	for _, to := range s.others() {
		if other, isSQL := to.(*Sink); isSQL {
			sinks = append(sinks, other)
		}
	}
	return sinks
}

// readWritable reads a description of the table. Unlike describe, it neither changes the database nor
// uses the cache.
func (s *Sink) readWritable(ctx context.Context, c *conn) (*table, error) {
	t, err := readTable(ctx, c, s.target)
	if err == nil {
		err = t.check()
	}
	if err != nil {
		return nil, fmt.Errorf("table %s: %w", s.target.Table, err)
	}
	t.setSpellings()
	t.topic, t.spellings = s.topic, &s.spellings
	return t, nil
}

// describe returns a description of the table that is not older than since.
func (s *Sink) describe(ctx context.Context, c *conn, since time.Time) (*table, error) {
	if t := s.table.Load(); t != nil && !t.read.Before(since) {
		return t, nil
	}
	t, err := prepare(ctx, c, s.target, s.logger)
	if err != nil {
		return nil, fmt.Errorf("table %s: %w", s.target.Table, err)
	}
	t.topic, t.spellings = s.topic, &s.spellings
	s.table.Store(t)
	s.warnOfDeletes(t)
	for message, remedy := range t.warnings {
		if _, logged := s.warned.LoadOrStore(message, true); !logged {
			s.logger.Warn(message, "table", t.name.String(), "remedy", remedy)
		}
	}
	return t, nil
}
