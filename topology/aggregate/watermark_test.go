package aggregate

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/weirstream/weir/record"
)

func TestRecordsWithoutATimestampResetNothing(t *testing.T) {
	o := Options{Lifetime: &Lifetime{TTL: testTTL * time.Millisecond, By: EventTime}, Now: time.Now, Owns: ownsAll}
	b := newBenchOn(t, map[string]*memory{}, o, "count()", "count_distinct(v)")
	const start = 1e12
	for i, c := range []struct {
		at          int64
		value, want string
	}{
		{-1, "1", "1 1"},
		{-1, "2", "2 2"},
		{-1, "2", "3 2"},
		{start, "1", "4 2"},
		{-1, "1", "5 2"},
		{start + testTTL - 1, "1", "6 2"},
		{-1, "1", "7 2"},
		{start + 2*testTTL - 1, "1", "1 1"}, // the record before has not prolonged the key
		{start + 2*testTTL, "2", "2 2"},     // the value of the undated key has expired with the key
	} {
		if got := b.feedAt(c.at, "k", `{"v":`+c.value+`}`); got != c.want {
			t.Errorf("record %d: %s, want %s", i, got, c.want)
		}
	}
}

func TestAChangedKeyOutlivesTheBarrierThatEmitsIt(t *testing.T) {
	o := Options{Lifetime: &Lifetime{TTL: testTTL * time.Millisecond, By: EventTime}, Now: time.Now, Owns: ownsAll, Timed: true, OnCheckpoint: true}
	b := newBenchOn(t, map[string]*memory{}, o, "count()")
	const start = 1e12
	b.feedAt(start, "k", "{}")
	if _, err := b.op.Advance(record.Watermark{Time: start + 5*testTTL}, nil); err != nil {
		t.Fatal(err)
	}
	for i, want := range []bool{false, true} {
		_, err := b.op.Barrier(record.CheckpointID(i+1), new(record.Batch))
		if expired := b.tables[valuesTable].before > start; err != nil || expired != want {
			t.Errorf("at barrier %d the key has expired: %t, %v", i+1, expired, err)
		}
	}
}

// One key is behind the estimate, and has a record before that has advanced by a TTL.
func TestAKeyBehindTheEstimateStaysForItsTTL(t *testing.T) {
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		m := &mortals{by: EventTime, now: 1e12}
		m.open(t)

		advance := func(by int64) {
			m.now += by
			m.feedAt(m.now, "punctual", "{}")
			_, err := m.op.Advance(record.Watermark{Time: m.now, Greatest: m.now}, nil)
			if err == nil && random.IntN(2) == 0 {
				err = m.barrier()
				m.reclaim()
				if random.IntN(10) == 0 {
					m.open(t)
				}
			}
			if err != nil {
				t.Fatal(err)
			}
		}

		lag := testTTL + random.Int64N(3*testTTL)
		for n := 1; n < 30; n++ {
			for range 3 {
				advance(random.Int64N(testTTL * 32 / 100))
			}
			if got := m.feedAt(m.now-lag, "behind", "{}"); got != strconv.Itoa(n)+" null 0" {
				t.Fatalf("seed %d: record %d gives %s", seed, n, got)
			}
		}

		for range 30 {
			advance(testTTL)
		}
		if m.tables[valuesTable].rows["behind"] != nil {
			t.Errorf("seed %d: the key never expires", seed)
		}
	}
}
