package kafkastore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/weirstream/weir/internal/remote/store/contract"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

var sharedNames = [2]string{"job/rollbacks/request.json", "job/savepoints/a/savepoint.json"}

type verb int

const (
	create verb = iota
	remove
	read
	list
)

// call is an operation on one of sharedNames.
type call struct {
	verb    verb
	name    int
	content string
}

// onReference returns the result of c and the next state. A missing file has no content.
func (c call) onReference(files [2]string) (result string, next [2]string) {
	switch c.verb {
	case create:
		if files[c.name] != "" && files[c.name] != c.content {
			return "exists", files
		}
		files[c.name] = c.content
	case remove:
		files[c.name] = ""
	case read:
		result = files[c.name]
	case list:
		for i, content := range files {
			if content != "" {
				result += sharedNames[i]
			}
		}
	}
	return result, files
}

func (c call) onStore(ctx context.Context, s *Store) (string, error) {
	name := sharedNames[c.name]
	switch c.verb {
	case create:
		_, err := s.Create(ctx, name, []byte(c.content))
		if errors.Is(err, contract.ErrExists) {
			return "exists", nil
		}
		return "", err
	case remove:
		return "", s.Remove(ctx, name)
	case read:
		content, err := contentOf(ctx, s, name)
		if errors.Is(err, contract.ErrNotFound) {
			return "", nil
		}
		return string(content), err
	default:
		names, err := s.List(ctx, "job")
		return strings.Join(names, ""), err
	}
}

func contentOf(ctx context.Context, s *Store, name string) ([]byte, error) {
	f, err := s.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(f)
}

// history records the calls of several processes.
type history struct {
	clock      atomic.Int64
	mu         sync.Mutex
	operations []porcupine.Operation
	failures   []error
}

func (h *history) do(ctx context.Context, s *Store, c call) {
	began := h.clock.Add(1)
	result, err := c.onStore(ctx, s)
	ended := h.clock.Add(1)

	h.mu.Lock()
	defer h.mu.Unlock()
	h.operations = append(h.operations, porcupine.Operation{Input: c, Output: result, Call: began, Return: ended})
	h.failures = append(h.failures, err)
}

// compete makes random calls on all stores at once. Every third file has a chunk.
func (h *history) compete(ctx context.Context, seed uint64, calls int, stores ...*Store) {
	var running sync.WaitGroup
	for i, s := range stores {
		running.Go(func() {
			random := rand.New(rand.NewPCG(seed, uint64(i)))
			for range calls {
				number := random.IntN(9)
				content := fmt.Sprint(number)
				if number%3 == 0 {
					content = strings.Repeat(content, 2*maxInline)
				}
				h.do(ctx, s, call{verb(random.IntN(4)), random.IntN(len(sharedNames)), content})
			}
		})
	}
	running.Wait()
}

// check adds what each store sees now, and fails unless the history is linearizable.
func (h *history) check(ctx context.Context, stores ...*Store) error {
	for _, s := range stores {
		for _, c := range []call{{verb: list}, {verb: read, name: 0}, {verb: read, name: 1}} {
			h.do(ctx, s, c)
		}
	}
	if err := errors.Join(h.failures...); err != nil {
		return err
	}

	reference := porcupine.Model{
		Init: func() any { return [2]string{} },
		Step: func(state, input, output any) (bool, any) {
			result, next := input.(call).onReference(state.([2]string))
			return result == output, next
		},
	}
	if !porcupine.CheckOperations(reference, h.operations) {
		return errNotLinearizable
	}
	return nil
}

var errNotLinearizable = errors.New("the history is not linearizable")

// violation breaks a rule. The zero value breaks none.
type violation struct {
	wrap     func(topicLog) topicLog
	unproven bool
}

func (v violation) process(t *testing.T, log topicLog) *Store {
	if v.wrap != nil {
		log = v.wrap(log)
	}
	s := process(t, log)
	if v.unproven {
		s.mode = Inspecting
	}
	return s
}

// simulate runs three processes on a faulty model, one of them with two goroutines.
func simulate(t *testing.T, seed uint64, plant violation) (err error) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel()
		last := process(t, m)
		var stores []*Store
		for i := range uint64(3) {
			s := plant.process(t, &faultyLog{model: m, random: rand.New(rand.NewPCG(i, seed))})
			s.codec = last.codec // saves most of the allocations
			stores = append(stores, s)
		}

		var h history
		h.compete(t.Context(), seed, 15, append(stores, stores[0])...)
		time.Sleep(time.Second) // the late requests arrive
		m.compact()
		m.missTombstones(sharedPartition)
		err = h.check(t.Context(), append(stores, last)...)
	})
	return err
}

func TestSharedNamesAreLinearizable(t *testing.T) {
	for seed := range testrun.Seeds(t, 100) {
		if err := simulate(t, seed, violation{}); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestPlantedViolationsAreFound(t *testing.T) {
	for name, plant := range map[string]violation{
		"rule 2: the client retries":               {wrap: retrying},
		"rule 5: reads write no sync record":       {unproven: true},
		"rule 5: reading stops at the sync record": {wrap: func(l topicLog) topicLog { return withoutWatermarks{l} }},
		"rule 6: tombstones in partition 0":        {wrap: withTombstones},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(5000) {
				if errors.Is(simulate(t, seed, plant), errNotLinearizable) {
					t.Logf("found with seed %d", seed)
					return
				}
			}
			t.Error("all histories are linearizable")
		})
	}
}

func retrying(l topicLog) topicLog {
	return hookedLog{l, func(partition int32, records []record.Record) (int64, error) {
		for {
			if offset, err := l.append(context.Background(), partition, records...); err == nil {
				return offset, nil
			}
		}
	}}
}

type withoutWatermarks struct{ topicLog }

func (l withoutWatermarks) fetch(ctx context.Context, partition int32, offset int64, maxBytes int32) (page, error) {
	p, err := l.topicLog.fetch(ctx, partition, offset, maxBytes)
	if partition == sharedPartition {
		p.end = 0
	}
	return p, err
}

func withTombstones(l topicLog) topicLog {
	return hookedLog{l, func(partition int32, records []record.Record) (int64, error) {
		records = slices.Clone(records)
		for i := range records {
			if bytes.Equal(records[i].Value, []byte(removedValue)) {
				records[i].Value = nil
			}
		}
		return l.append(context.Background(), partition, records...)
	}}
}
