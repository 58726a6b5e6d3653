package kafkastore

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/record"
)

// distantLog counts its writes, and acknowledges each after a second.
type distantLog struct {
	*model
	appends atomic.Int64
}

func (l *distantLog) append(ctx context.Context, partition int32, records ...record.Record) (int64, error) {
	l.appends.Add(1)
	offset, _ := l.model.append(ctx, partition, records...)
	return offset, sleep.For(ctx, time.Second)
}

func TestConcurrentAppendsShareRequests(t *testing.T) {
	for size, requests := range map[int]int64{100: 2, chunkSize / 5: 6} {
		synctest.Test(t, func(t *testing.T) {
			log := &distantLog{model: newModel()}
			a := newAppender(log, ownedPartition)

			var calls sync.WaitGroup
			offsets := make([]int64, 21)
			for i := range offsets {
				calls.Go(func() {
					offsets[i], _ = a.append(t.Context(), []record.Record{{Key: []byte{byte(i)}}, {Value: noise(size)}})
				})
				synctest.Wait()
			}
			calls.Wait()

			written := log.history[ownedPartition]
			if got := log.appends.Load(); got != requests || len(written) != 2*len(offsets) {
				t.Fatalf("%d requests wrote %d records, want %d and %d", got, len(written), requests, 2*len(offsets))
			}
			for i, offset := range offsets {
				if !bytes.Equal(written[offset].Key, []byte{byte(i)}) {
					t.Errorf("call %d got the offset of another record", i)
				}
			}
		})
	}
}

func TestACancelledCreateFailsNoOther(t *testing.T) {
	onModel(t, func(t *testing.T, m *model, reader *Store) {
		s := process(t, &distantLog{model: m})
		put(t, s, stateFile, nil)

		// The second call is cancelled during the request that it sends for the third too.
		var calls sync.WaitGroup
		for i, timeout := range []time.Duration{time.Hour, 1500 * time.Millisecond, time.Hour} {
			calls.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				if _, err := s.Create(ctx, fmt.Sprint(stateFile, i), noise(10)); (err != nil) != (i == 1) {
					t.Errorf("call %d: %v", i, err)
				}
			})
			synctest.Wait()
		}
		calls.Wait()
		expect(t, reader, stateFile+"2", noise(10))
	})
}

func TestRemovalsShareRequests(t *testing.T) {
	onModel(t, func(t *testing.T, m *model, s *Store) {
		var names []string
		for i := range 50 {
			names = append(names, fmt.Sprint(stateFile, i))
			put(t, s, names[i], noise(2000))
		}

		log := &distantLog{model: m}
		must(t, process(t, log).RemoveAll(t.Context(), names[1:]))
		if got := log.appends.Load(); got > Partitions {
			t.Errorf("the removals took %d requests", got)
		}

		expectNames(t, s, names[0])
		if got := m.chunks(); got != 1 {
			t.Errorf("%d chunks are left, want 1", got)
		}
	})
}
