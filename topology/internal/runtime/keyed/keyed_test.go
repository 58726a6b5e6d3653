package keyed

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// bench runs an operator whose state survives restart.
type bench struct {
	t        *testing.T
	opts     Options
	timed    bool
	handler  Handler
	tables   map[string]*memstate.Table
	now      time.Time
	op       *Operator
	out      []string
	rejected []string
}

type funcs struct {
	record func(*Call, *record.Record) error
	timer  func(*Call, []byte) error
}

func (f funcs) Record(c *Call, r *record.Record) error { return f.record(c, r) }
func (f funcs) Timer(c *Call, tag []byte) error        { return f.timer(c, tag) }

func (b *bench) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *bench) restart() {
	if b.op == nil {
		b.tables = map[string]*memstate.Table{queueTable: memstate.NewTable(), alarmTable: memstate.NewTable()}
	} else {
		_, err := b.op.Barrier(1, nil)
		b.must(err)
	}
	var err error
	b.op, err = New(&verb.Context{
		Groups: 1, Owns: func(record.KeyGroup) bool { return true }, Group: func(*record.Record) record.KeyGroup { return 0 },
		Table:     func(name string) (verb.Table, error) { return b.tables[name], nil },
		Validator: func() *step.Validator { return nil },
		Now:       func() time.Time { return b.now }, Sources: []string{"s"}, Timed: b.timed, Stamps: b.timed,
		Reject: func(r *record.Record, cause error) error {
			b.rejected = append(b.rejected, fmt.Sprintf("%s: %v", r.Key, cause))
			return nil
		},
	}, b.opts, b.handler)
	b.must(err)
}

func (b *bench) collect(batch *record.Batch) {
	for _, r := range batch.Records {
		b.out = append(b.out, fmt.Sprintf("%s@%d", r.Value, r.Due()))
	}
}

func (b *bench) send(value string, at, offset int64) {
	batch := &record.Batch{
		Records: []record.Record{{Key: []byte("k"), Value: []byte(value), Timestamp: at, Offset: offset}},
	}
	b.must(b.op.Process(batch))
	b.collect(batch)
}

func (b *bench) advance(w record.Watermark) verb.Progress {
	var batch record.Batch
	p, err := b.op.Advance(w, &batch)
	b.must(err)
	b.collect(&batch)
	return p
}

func (b *bench) expect(want ...string) {
	b.t.Helper()
	if !slices.Equal(b.out, want) {
		b.t.Fatalf("got %q, want %q", b.out, want)
	}
	b.out = nil
}

func emitTag(c *Call, tag []byte) error {
	c.Emit(slices.Clone(tag), c.Time)
	return nil
}

func pass(c *Call, r *record.Record) error {
	c.Pass(r.Value)
	return nil
}

func TestTimersFireAfterTheRecordsOfTheirMillisecondAndOnlyOnce(t *testing.T) {
	b := &bench{t: t, timed: true, opts: Options{Ordered: true},
		handler: funcs{timer: emitTag, record: func(c *Call, r *record.Record) error {
			return errors.Join(pass(c, r), c.SetTimer(5, []byte("timer")))
		}}}
	b.restart()
	b.send("c", 5, 3)
	b.send("a", 1, 2)
	b.restart()
	b.send("b", 5, 1)
	if p := b.advance(record.Watermark{Time: 5}); p.Watermark.Time != 5 || p.Buffered == 0 {
		t.Fatalf("progress %+v", p)
	}
	b.expect("a@1")
	b.restart()
	b.advance(record.Watermark{Time: 6})
	b.expect("b@5", "c@5", "timer@5")
}

func TestAlarmsFollowTheWallClockAndSurviveARestart(t *testing.T) {
	for _, timed := range []bool{false, true} {
		b := &bench{t: t, timed: timed, now: time.UnixMilli(1000), opts: Options{Alarms: true}}
		b.handler = funcs{
			timer: emitTag, record: func(c *Call, _ *record.Record) error {
				return c.SetAlarm(b.now.Add(time.Second), []byte("alarm"))
			},
		}
		b.restart()
		b.send("a", 1, 0)
		b.restart()
		if p := b.advance(record.Watermark{Time: 7}); !p.Alarm.Equal(time.UnixMilli(2000)) {
			t.Fatalf("the alarm is at %v", p.Alarm)
		}
		b.expect()
		b.now = time.UnixMilli(2000)
		if timed {
			b.advance(record.NoWatermark())
			b.expect() // the result could be due before a window that is closed
		}
		b.advance(record.Watermark{Time: 7})
		b.expect(map[bool]string{false: "alarm@2000", true: "alarm@7"}[timed])
	}
}

func TestResumeContinuesAfterARestartAndHoldsTheWatermark(t *testing.T) {
	const results = 2*partItems + 1
	b := &bench{t: t, timed: true, opts: Options{Ordered: true},
		handler: funcs{record: func(c *Call, r *record.Record) error {
			var i int
			if c.Cursor != nil {
				i = int(record.ReadTime(c.Cursor))
			}
			for ; i < results && !c.Full(); i++ {
				c.Emit(fmt.Appendf(nil, "%s%d", r.Value, i), c.Time)
			}
			if i < results {
				c.Resume(record.AppendTime(nil, int64(i)))
			}
			return nil
		}}}
	b.restart()
	b.send("a", 1, 0)
	b.send("b", 1, 1)
	for p := b.advance(record.Watermark{Time: 9}); p.More; p = b.advance(record.Watermark{Time: 9}) {
		if p.Watermark.Time != 1 {
			t.Fatalf("the watermark is %d while results due at 1 are to come", p.Watermark.Time)
		}
		b.restart()
	}
	var want []string
	for i := range 2 * results {
		want = append(want, fmt.Sprintf("%c%d@1", "ab"[i/results], i%results))
	}
	b.expect(want...)
}

func TestHeldRecordsKeepTheirOrderOfArrival(t *testing.T) {
	b := &bench{t: t, opts: Options{Holds: func(*record.Record) bool { return true }}, handler: funcs{record: pass}}
	b.restart()
	b.send("a", 9, 5)
	b.advance(record.Watermark{Time: record.EndOfTime, Loading: true})
	b.restart()
	b.send("b", 3, 1)
	b.expect()
	b.advance(record.LastWatermark())
	b.send("c", 1, 0)
	b.expect("a@9", "b@3", "c@1")
}

func TestAFailedCallLosesItsOwnResultsOnly(t *testing.T) {
	b := &bench{t: t, timed: true, opts: Options{Ordered: true},
		handler: funcs{record: func(c *Call, r *record.Record) error {
			c.Pass(r.Value)
			if string(r.Value) == "bad" {
				panic("no")
			}
			return nil
		}}}
	b.restart()
	for i, value := range []string{"a", "bad", "c"} {
		b.send(value, 1, int64(i))
	}
	b.advance(record.LastWatermark())
	b.expect("a@1", "c@1")
	if !slices.Equal(b.rejected, []string{"k: panic: no"}) {
		t.Fatalf("rejected %q", b.rejected)
	}
}

func FuzzReadRecord(f *testing.F) {
	sources := []string{"s"}
	f.Add(AppendRecord(nil, &record.Record{
		Value: []byte("v"), Headers: []record.Header{{Key: []byte("h")}}, Timestamp: -5, Stamp: &record.Stamp{Due: 7},
		Side: 1, Offset: 9,
	}, sources))
	f.Fuzz(func(t *testing.T, stored []byte) {
		r, err := ReadRecord(stored, sources)
		if err != nil {
			return
		}
		if again, err := ReadRecord(AppendRecord(nil, &r, sources), sources); err != nil || !reflect.DeepEqual(again, r) {
			t.Fatalf("%+v reads back as %+v, %v", r, again, err)
		}
	})
}

func TestHeldRecordsOfAllKeysKeepTheirOrder(t *testing.T) {
	pass := func(c *Call, r *record.Record) error {
		c.Pass(r.Key)
		return nil
	}
	b := &bench{t: t, opts: Options{Holds: func(*record.Record) bool { return true }}, handler: funcs{record: pass}}
	for _, key := range []string{"c", "a", "b", "a"} {
		b.restart()
		b.must(b.op.Process(&record.Batch{Records: []record.Record{{Key: []byte(key)}}}))
	}
	b.advance(record.Watermark{Time: record.NoTime})
	if want := []string{"c@0", "a@0", "b@0", "a@0"}; !slices.Equal(b.out, want) {
		t.Errorf("got %v, want %v", b.out, want)
	}
}
