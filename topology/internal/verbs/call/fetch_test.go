package call

import (
	"testing"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// knowing has every answer. It notes the time of the last question, and the memory of the last result.
type knowing struct {
	Enricher
	now    time.Time
	memory *record.Batch
}

func (*knowing) Key(r *record.Record) ([]byte, error) { return r.Key, nil }

func (k *knowing) Known(key []byte, now time.Time) []byte {
	k.now = now
	return key
}

func (k *knowing) Emit(dst []record.Record, b *record.Batch, r *record.Record, _ []byte) ([]record.Record, error) {
	k.memory = b
	return append(dst, *r), nil
}

type unusedStore struct{ Store }

func (unusedStore) String() string { return "unused" }

// An earlier time would keep a cached answer beyond its TTL, and an earlier batch may be in use again.
func TestEachBatchIsEnrichedAtItsOwnTimeAndInItsOwnMemory(t *testing.T) {
	now, enricher := time.Unix(1, 0), new(knowing)
	ctx := &verb.Context{
		Groups: 1, Now: func() time.Time { return now },
		Each: func(f step.Func) *step.Each { return step.NewEach(f, nil) },
	}
	o, err := NewFetcher(unusedStore{}, FetchLimits{Batch: 1, Fetches: 1, Timeout: time.Second}).New(ctx, enricher)
	if err != nil {
		t.Fatal(err)
	}

	for range 2 {
		now = now.Add(time.Hour)
		b := &record.Batch{Records: []record.Record{{Key: []byte("k"), Value: []byte("{}")}}}
		if err := o.Process(b); err != nil || len(b.Records) != 1 {
			t.Fatalf("%d results, %v", len(b.Records), err)
		}
		if !enricher.now.Equal(now) || enricher.memory != b {
			t.Errorf("asked at %v, want %v; the result is in its batch: %t", enricher.now, now, enricher.memory == b)
		}
	}
}
