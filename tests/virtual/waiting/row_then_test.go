package waiting

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// The column y of a cart tells its version.
const oldCart, rightCart, laterCart = 1, 2, 3

// shop is a service that changes each cart shortly before and shortly after it asks for that cart.
type shop struct {
	gap time.Duration
	// tableClock and streamClock are by how much the timestamps of the two topics are ahead.
	tableClock, streamClock time.Duration
	// deletes makes the earlier change of every fourth cart a deletion, and the later change of the next.
	deletes bool
	// clustered runs the job on three instances.
	clustered bool
}

func (s shop) cart(id, version int) kafkatest.Record {
	r := cart(id)
	r.Value, r.Time = fmt.Appendf(nil, `{"id":%d,"code":%[1]d,"y":%d}`, id, version), time.Now().Add(s.tableClock)
	if s.deletes && (id%4 == 0 && version == rightCart || id%4 == 1 && version == laterCart) {
		r.Value = nil
	}
	return r
}

// trade counts the records that have missed the earlier change, and those that have seen the later one.
// scale is the factor that the script applies to y.
func (s shop) trade(t *testing.T, script string, records, scale int) (missed, sawLater int) {
	j := newJob(t)
	j.kafka.CreateExactTopic("carts", partitions)
	j.edit(script)
	j.settings.Checkpoint.Interval = time.Second
	var old []kafkatest.Record
	for id := range records + 1 {
		old = append(old, shop{}.cart(id, oldCart))
	}
	j.kafka.Produce("carts", old...)
	j.ask(time.Now())
	if s.clustered {
		j.running = j.startCluster(3)[0].running
	} else {
		j.start()
	}
	j.awaitRecords("answers", 1)

	for range records {
		id := j.produced
		j.kafka.Produce("carts", s.cart(id, rightCart))
		time.Sleep(s.gap)
		j.ask(time.Now().Add(s.streamClock))
		time.Sleep(s.gap)
		j.kafka.Produce("carts", s.cart(id, laterCart))
		time.Sleep(time.Duration(id*37%100) * time.Millisecond) // the records meet each phase of the fetches
	}

	j.awaitRecords("answers", j.produced)
	for _, r := range j.kafka.ReadCommitted("answers") {
		var answer struct{ ID, Y int }
		must(t, json.Unmarshal(r.Value, &answer))
		version, wasDeleted := answer.Y/scale, s.deletes && answer.ID%4 == 0
		switch {
		case answer.ID == 0:
		case version == oldCart:
			missed++
		case version != rightCart && !wasDeleted: // without a row, a record may take the later insert
			sawLater++
		}
	}
	return missed, sawLater
}

func TestALookupFindsTheRowAsItWasWhenItsRecordWasWritten(t *testing.T) {
	testrun.Slow(t)
	for _, gap := range []time.Duration{30 * time.Millisecond, 100 * time.Millisecond} {
		for name, s := range map[string]shop{
			"equal clocks": {deletes: true},
			"cluster":      {deletes: true, clustered: true},
			"table ahead":  {tableClock: 5 * time.Second, deletes: true},
			"table behind": {tableClock: -5 * time.Second, deletes: true},
			"stream ahead": {streamClock: 5 * time.Second, deletes: true},
			"job ahead":    {tableClock: -5 * time.Second, streamClock: -5 * time.Second, deletes: true},
			"job behind":   {tableClock: 5 * time.Second, streamClock: 5 * time.Second, deletes: true},

			// These clocks can hide a deletion, as the guarantee says.
			"stream behind":          {streamClock: -5 * time.Second},
			"table slightly ahead":   {tableClock: 200 * time.Millisecond},
			"table barely ahead":     {tableClock: 120 * time.Millisecond},
			"stream slightly behind": {streamClock: -200 * time.Millisecond},
		} {
			virtual.Subtest(t, fmt.Sprint(name, ", ", gap), func(t *testing.T) {
				s.gap = gap
				missed, sawLater := s.trade(t, cartLookups["primary key"], 200, 1)
				if missed > 0 || sawLater > 0 && s.tableClock == 0 && s.streamClock == 0 {
					t.Errorf("of 200 records, %d miss an earlier change, and %d see a later one", missed, sawLater)
				}
			})
		}
	}
}

func TestEachKindOfLookupFindsTheRowAsItWas(t *testing.T) {
	testrun.Slow(t)
	for name, script := range cartLookups {
		virtual.Subtest(t, name, func(t *testing.T) {
			scale := 1
			if name == "function" {
				scale = 2
			}
			missed, sawLater := shop{gap: 30 * time.Millisecond, deletes: true}.trade(t, script, 40, scale)
			if missed > 0 || sawLater > 0 && name != "group" {
				t.Errorf("of 40 records, %d miss an earlier change, and %d see a later one", missed, sawLater)
			}
		})
	}
}

// The earlier change arrives last, and does not change the maximum. No version of the group has only that change.
func TestALookupUndoesNoUpdateOfAGroup(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := startLookup(t, cartLookups["group"])
		j.askForNewCart()
		j.wantMisses(0)

		member := func(id, y int, written time.Time) {
			r := cart(id)
			r.Value, r.Time = fmt.Appendf(nil, `{"id":%d,"code":2,"y":%d}`, id, y), written
			j.kafka.Produce("carts", r)
		}
		member(10, oldCart, time.Now())
		time.Sleep(500 * time.Millisecond)
		written := time.Now()
		member(11, laterCart, written.Add(30*time.Millisecond))
		time.Sleep(10 * time.Millisecond)
		member(12, rightCart, written.Add(-10*time.Millisecond))
		j.ask(written)

		j.awaitRecords("answers", j.produced)
		for _, r := range j.kafka.ReadCommitted("answers") {
			var answer struct{ ID, Y int }
			must(t, json.Unmarshal(r.Value, &answer))
			if answer.ID == 2 && answer.Y < rightCart {
				t.Errorf("the record misses an earlier change: %s", r.Value)
			}
		}
	})
}
