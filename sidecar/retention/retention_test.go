package retention

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
)

// logs is a cluster with one topic, which gets a record a second in each partition and deletes what is over its bounds.
type logs struct {
	now     time.Time
	start   time.Time // of the first record, offset 0
	keep    kafka.Retention
	records int64 // that fit into keep.Bytes
	stopped time.Time
	hidden  error
}

func (l *logs) extent() kafka.Extent {
	end := l.now
	if !l.stopped.IsZero() && l.stopped.Before(end) {
		end = l.stopped
	}
	e := kafka.Extent{End: int64(end.Sub(l.start).Seconds())}
	if l.keep.Age > 0 {
		e.First = max(0, min(e.End, int64(l.now.Add(-l.keep.Age).Sub(l.start).Seconds())))
	}
	if l.keep.Bytes > 0 {
		e.First = max(e.First, e.End-l.records)
	}
	return e
}

func (l *logs) ExtentsNow(_ context.Context, parts []kafka.TopicPartition) (
	map[kafka.TopicPartition]kafka.Extent, error,
) {
	all := map[kafka.TopicPartition]kafka.Extent{}
	for _, p := range parts {
		all[p] = l.extent()
	}
	return all, nil
}

func (l *logs) Since(
	_ context.Context, parts []kafka.TopicPartition, t time.Time,
) (map[kafka.TopicPartition]int64, error) {
	all := map[kafka.TopicPartition]int64{}
	for _, p := range parts {
		all[p] = max(l.extent().First, int64(t.Sub(l.start).Seconds()))
		if all[p] >= l.extent().End {
			all[p] = -1
		}
	}
	return all, nil
}

func (l *logs) Retention(_ context.Context, topics []string) (map[string]kafka.Retention, error) {
	if l.hidden != nil {
		return nil, l.hidden
	}
	return map[string]kafka.Retention{topics[0]: l.keep}, nil
}

// at is a need with two partitions, of which one has everything.
func (l *logs) at(offset int64) []Need {
	return []Need{{Name: "n", Positions: []record.Position{
		{Source: "s", Topic: "t", Partition: 0, Offset: l.extent().End},
		{Source: "s", Topic: "t", Partition: 1, Offset: offset},
	}}}
}

// newLogs has records of ten hours.
func newLogs(keep kafka.Retention, records int64) *logs {
	start := time.Unix(1e9, 0)
	return &logs{now: start.Add(10 * time.Hour), start: start, keep: keep, records: records}
}

const hour = 3600

// until makes the logs stop growing after the given number of seconds.
func (l *logs) until(seconds int) *logs {
	l.stopped = l.start.Add(time.Duration(seconds) * time.Second)
	return l
}

func TestAJobThatStandsStillIsToldOf(t *testing.T) {
	for name, c := range map[string]struct {
		logs *logs
		// offset is where the job stands, moves by how much it goes on each minute.
		offset, moves int64
		// near, urgent and gone are the minutes after which it is told.
		near, urgent, gone int
	}{
		"by age":             {newLogs(kafka.Retention{Age: 4 * time.Hour}, 0), 10 * hour, 0, 181, 217, 241},
		"by size":            {newLogs(kafka.Retention{Bytes: 1}, 4*hour), 10 * hour, 0, 181, 217, 241},
		"by the tighter one": {newLogs(kafka.Retention{Age: 4 * time.Hour, Bytes: 1}, 2*hour), 10 * hour, 0, 91, 121, 121},
		"too slow":           {newLogs(kafka.Retention{Age: 4 * time.Hour}, 0), 10 * hour, 30, 361, 433, 481},
		"less left to read":  {newLogs(kafka.Retention{Age: 4 * time.Hour}, 0).until(10 * hour), 8 * hour, 20, 91, 145, 181},
		"catching up":        {newLogs(kafka.Retention{Age: 4 * time.Hour}, 0), 6*hour + 60, 90, 0, 0, 0},
		"up to date":         {newLogs(kafka.Retention{Age: 4 * time.Hour}, 0), 10 * hour, 60, 0, 0, 0},
		"kept for ever":      {newLogs(kafka.Retention{}, 0), 10, 0, 0, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			g, near, urgent, gone := New(c.logs, 0), 0, 0, 0
			for minute := range 600 {
				risks, err := g.Look(t.Context(), c.logs.now, c.logs.at(min(c.offset, c.logs.extent().End)))
				if err != nil || len(risks) != 1 {
					t.Fatal(risks, err)
				}
				r := risks[0]
				if r.Level >= Near && near == 0 {
					near = minute
					if r.Partition != 1 || !r.Known {
						t.Errorf("the risk is %+v", r)
					}
				}
				if r.Level >= Urgent && urgent == 0 {
					urgent = minute
				}
				if r.Level == Gone && gone == 0 {
					gone = minute
				}
				if lost := c.offset < c.logs.extent().First; lost != (r.Level == Gone) ||
					!lost && r.Known && c.offset < c.logs.extent().First-1 {
					t.Fatalf("after %d minutes: %+v", minute, r)
				}
				c.logs.now = c.logs.now.Add(time.Minute)
				c.offset += c.moves
			}
			if near != c.near || urgent != c.urgent || gone != c.gone {
				t.Errorf("near after %d minutes, urgent after %d and gone after %d, want %d, %d and %d",
					near, urgent, gone, c.near, c.urgent, c.gone)
			}
		})
	}
}

// TestWhatIsLeftIsLeftAtLeast, and where nothing is left to read all the time.
func TestWhatIsLeftIsLeftAtLeast(t *testing.T) {
	l := newLogs(kafka.Retention{Age: 4 * time.Hour}, 0)
	g := New(l, 0)
	for _, c := range []struct {
		offset int64
		want   time.Duration
	}{
		{10 * hour, 4 * time.Hour}, {9 * hour, 2 * time.Hour}, {7*hour + 1800, time.Hour},
		{6*hour + 1800, 24 * time.Minute}, {6*hour + 60, 0},
	} {
		risks, err := g.Look(t.Context(), l.now, l.at(c.offset))
		if err != nil || !risks[0].Known || (risks[0].Left-c.want).Abs() > time.Second {
			t.Errorf("at %d: %+v, %v, want %v", c.offset, risks, err, c.want)
		}
	}
}

// TestAnIdleTopic has its log emptied, and the job misses nothing.
func TestAnIdleTopic(t *testing.T) {
	l := newLogs(kafka.Retention{Age: 4 * time.Hour}, 0)
	l.stopped = l.now
	g, need := New(l, 0), l.at(10*hour)
	for range 600 {
		if risks, err := g.Look(t.Context(), l.now, need); err != nil || risks[0].Level != Safe {
			t.Fatalf("%+v, %v", risks, err)
		}
		l.now = l.now.Add(time.Minute)
	}
}

// TestWithoutTheRightToSeeSettings what is gone shows all the same.
func TestWithoutTheRightToSeeSettings(t *testing.T) {
	l := newLogs(kafka.Retention{Age: 4 * time.Hour}, 0)
	l.hidden = errors.New("not authorized")
	for offset, want := range map[int64]Level{6*hour - 1: Gone, 6 * hour: Safe} {
		if risks, err := New(l, 0).Look(t.Context(), l.now, l.at(offset)); err != nil || risks[0].Level != want {
			t.Errorf("at %d: %+v, %v", offset, risks, err)
		}
	}
}

// TestCommitsAreFarApart: between two of them a job that catches up stays where it is, which says
// nothing; after two intervals it does.
func TestCommitsAreFarApart(t *testing.T) {
	l := newLogs(kafka.Retention{Age: 4 * time.Hour}, 0)
	g, offset := New(l, 20*time.Minute), int64(6*hour+1200)
	for minute := range 100 {
		if minute%10 == 0 && minute < 60 {
			offset += 900
		}
		risks, err := g.Look(t.Context(), l.now, l.at(offset))
		if err != nil || (risks[0].Level > Safe) != (minute >= 70) {
			t.Fatalf("after %d minutes: %+v, %v", minute, risks, err)
		}
		l.now = l.now.Add(time.Minute)
	}
}

// unled are logs of which one partition does not tell its extent, and one not its ages; -1 is none.
type unled struct {
	*logs
	noExtent, noAges int32
}

func without[T any](
	all map[kafka.TopicPartition]T, asked []kafka.TopicPartition, partition int32,
) (map[kafka.TopicPartition]T, error) {
	if p := (kafka.TopicPartition{Topic: "t", Partition: partition}); slices.Contains(asked, p) {
		delete(all, p)
		return all, kafka.ErrNoLeader
	}
	return all, nil
}

func (u *unled) ExtentsNow(ctx context.Context, parts []kafka.TopicPartition) (
	map[kafka.TopicPartition]kafka.Extent, error,
) {
	all, _ := u.logs.ExtentsNow(ctx, parts)
	return without(all, parts, u.noExtent)
}

func (u *unled) Since(
	ctx context.Context, parts []kafka.TopicPartition, t time.Time,
) (map[kafka.TopicPartition]int64, error) {
	all, _ := u.logs.Since(ctx, parts, t)
	return without(all, parts, u.noAges)
}

// TestAPartitionWithoutALeader hides no other, and is no safer for it.
func TestAPartitionWithoutALeader(t *testing.T) {
	l := &unled{logs: newLogs(kafka.Retention{Age: 4 * time.Hour}, 0)}
	g := New(l, 0)
	for minute, c := range []struct {
		noExtent, noAges int32
		want             Level
	}{{0, -1, Safe}, {0, -1, Near}, {-1, 0, Near}, {1, -1, Near}, {-1, 1, Near}, {-1, -1, Near}} {
		l.noExtent, l.noAges = c.noExtent, c.noAges
		if risks, err := g.Look(t.Context(), l.now, l.at(6*hour+2400)); err != nil || len(risks) != 1 ||
			risks[0].Level != c.want {
			t.Fatalf("after %d minutes: %+v, %v", minute, risks, err)
		}
		l.now = l.now.Add(time.Minute)
	}
}

// TestAFullLogThatGetsNothing for a while is as near to losing input as before.
func TestAFullLogThatGetsNothing(t *testing.T) {
	for offset, want := range map[int64]Level{6*hour + 600: Urgent, 6*hour + 2400: Near, 9 * hour: Safe, 11 * hour: Safe} {
		l := newLogs(kafka.Retention{Bytes: 1}, 4*hour).until(10*hour + 60)
		g := New(l, 0)
		for minute := range 5 {
			risks, err := g.Look(t.Context(), l.now, l.at(min(offset, l.extent().End)))
			if err != nil || minute > 0 && risks[0].Level != want {
				t.Fatalf("at %d after %d minutes: %+v, %v", offset, minute, risks, err)
			}
			l.now = l.now.Add(time.Minute)
		}
	}
}

// TestASuspect is told of at the first look where its input is old, and no longer once it catches up.
func TestASuspect(t *testing.T) {
	for offset, first := range map[int64]Level{6*hour + 600: Urgent, 9 * hour: Safe} {
		l := newLogs(kafka.Retention{Age: 4 * time.Hour}, 0)
		g := New(l, 0)
		g.Suspect()
		for minute, want := range []Level{first, Safe} {
			if risks, err := g.Look(t.Context(), l.now, l.at(offset+int64(minute)*300)); err != nil || risks[0].Level != want {
				t.Errorf("at %d after %d minutes: %+v, %v", offset, minute, risks, err)
			}
			l.now = l.now.Add(time.Minute)
		}
	}
}

func TestSettingsThatAreNotToldOnceAreNoAllClear(t *testing.T) {
	l := newLogs(kafka.Retention{Age: 4 * time.Hour}, 0)
	g := New(l, 0)
	for look, hidden := range []error{nil, nil, errors.New("timed out")} {
		l.now, l.hidden = l.now.Add(time.Minute), hidden
		risks, err := g.Look(t.Context(), l.now, l.at(6*hour+600))
		if err != nil || look > 0 && risks[0].Level != Urgent {
			t.Errorf("look %d: %+v, %v", look, risks, err)
		}
	}
}
