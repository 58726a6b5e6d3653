package kafkastore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/remote/store/contract"
)

// Options say where a store is.
type Options struct {
	Topic      string
	Connection kafka.Options
	// BeforeCreate, unless it is nil, is called if Prepare finds no topic. If it returns an error,
	// Prepare creates nothing and returns that error.
	BeforeCreate func(context.Context, *kafka.Cluster) error
}

// Mode says what a process does with the results of its reads.
type Mode int

// The modes. Create and Remove work in both.
const (
	// Inspecting is for a process that only looks at the store. A read in this mode writes no sync
	// record, and so may miss the latest changes while a partition leader is replaced.
	Inspecting Mode = iota
	// Deciding is for a process that acts on what it reads. A read in this mode writes a sync
	// record to prove that it is current, which needs the Write ACL.
	Deciding
)

// Store implements checkpoint.Store.
type Store struct {
	// name is that of the topic.
	name string
	mode Mode
	log  topicLog
	// brokers is log with its concrete type. It is nil in tests that replace log with a model.
	brokers *brokerLog
	codec   chunkCodec
	// views has the view of each entry partition, by the partition's number.
	views [firstChunkPartition]*view
	// topic is nil until the first request.
	topic atomic.Pointer[topicInfo]
	// written counts the bytes of the chunks and entries that this process has written.
	written atomic.Int64
	// uploadRate is the recent size of all new files, in bytes per second.
	uploadRate atomic.Int64
	// seen has the files whose chunks were all present at the last successful call of Missing, so
	// that the next call need not check each of them again. It is nil before the first such call.
	seen atomic.Pointer[seenFiles]
	// stopWatching ends the goroutine of Prepare, and waits for it.
	stopWatching func()
}

// New returns the store in a topic. It connects at its first use, and must be closed.
func New(o Options, mode Mode) (*Store, error) {
	brokers, err := newBrokerLog(o)
	if err != nil {
		return nil, err
	}
	s, err := newStore(o.Topic, brokers, mode)
	if err != nil {
		return nil, err
	}
	s.brokers = brokers
	return s, nil
}

func newStore(name string, log topicLog, mode Mode) (*Store, error) {
	codec, err := newChunkCodec()
	if err != nil {
		return nil, err
	}

	s := &Store{name: name, mode: mode, log: log, codec: codec, stopWatching: func() {}}
	for partition := range int32(firstChunkPartition) {
		s.views[partition] = newView(log, partition, &s.topic)
	}
	return s, nil
}

// Close ends the checks of the topic and closes the connections. The store remains usable, because
// a later request connects again. So a function that creates a savepoint can close its store, and
// the caller can still read the savepoint's files.
func (s *Store) Close() {
	s.stopWatching()
	s.brokers.disconnect()
}

// begin checks the name of a request, and looks up the topic if this is the first request.
func (s *Store) begin(ctx context.Context, name string) error {
	if !contract.ValidName(name) {
		return fmt.Errorf("%q is not a valid name in a checkpoint store", name)
	}
	if s.topic.Load() != nil {
		return nil
	}

	topic, err := s.log.describe(ctx)
	switch {
	case errors.Is(err, kafka.ErrTopicMissing):
		return refusedf("%w %s; it was deleted, the job has not run yet, or checkpoint.store names another topic",
			ErrNoTopic, s.name)
	case err != nil:
		return err
	case topic.partitions < Partitions:
		return topic.refusal()
	}
	if err := s.refuseForeign(ctx, topic); err != nil {
		return err
	}
	s.topic.CompareAndSwap(nil, topic)
	return nil
}

// read calls f once with the index of a partition.
func (s *Store) read(ctx context.Context, partition int32, need freshness, mode Mode, f func(*index)) error {
	return retry(ctx, func() error {
		return s.views[partition].use(ctx, need, mode == Deciding, func(x *index) error {
			f(x)
			return nil
		})
	})
}

// lookUp calls f with an index in which to look for a name. In partition 1, an index that may be
// slightly behind is enough if it has the name. For a name that is missing there, and for any name
// in partition 0, the index must be current (rule 5). So f may be called twice, and the last call
// counts.
func (s *Store) lookUp(ctx context.Context, name string, mode Mode, f func(*index)) error {
	if err := s.begin(ctx, name); err != nil {
		return err
	}

	partition := partitionOf(name)
	if partition == ownedPartition {
		var found bool
		err := s.read(ctx, partition, ownWrites, mode, func(x *index) {
			found = x.find(name) != nil
			f(x)
		})
		if err != nil || found {
			return err
		}
	}
	return s.read(ctx, partition, current, mode, f)
}

// List implements checkpoint.Store.
func (s *Store) List(ctx context.Context, folder string) ([]string, error) {
	return s.list(ctx, folder, true)
}

// ListOutside returns the names in s that are not below folder.
func ListOutside(ctx context.Context, s *Store, folder string) ([]string, error) {
	return s.list(ctx, folder, false)
}

// list returns the sorted names that are below folder if below is true, and otherwise all others.
func (s *Store) list(ctx context.Context, folder string, below bool) (names []string, _ error) {
	if err := s.begin(ctx, folder); err != nil {
		return nil, err
	}

	prefix := folder + "/"
	for _, v := range s.views {
		err := s.read(ctx, v.partition, current, s.mode, func(x *index) {
			for name := range x.byName {
				if strings.HasPrefix(name, prefix) == below {
					names = append(names, name)
				}
			}
		})
		if err != nil {
			return nil, err
		}
	}
	slices.Sort(names)
	return names, nil
}
