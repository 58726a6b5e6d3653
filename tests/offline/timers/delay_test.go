package timers

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	delayed = `INSERT INTO results SELECT who, seq, n, due
		FROM DELAY(input => TABLE clicks PARTITION BY who, until => DESCRIPTOR(due));`
	delayedInEventTime = `INSERT INTO results SELECT who, seq, n, rowtime
		FROM DELAY(TABLE clicks PARTITION BY who, DESCRIPTOR(due), DESCRIPTOR(ts));`
)

// withNote has a column more than clicks.
var withNote = fmt.Sprintf(clicksTable, ", note STRING")

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// releasedBy returns the clicks whose release is not after now, in the order of their releases. shown
// gives the time in a result.
func releasedBy(input []click, now time.Time, release, shown func(click) time.Time) (results []result) {
	byRelease := func(a, b click) int { return release(a).Compare(release(b)) }
	for _, c := range slices.SortedStableFunc(slices.Values(input), byRelease) {
		if !release(c).After(now) {
			results = append(results, result{c.Who, c.Seq, c.N, sqlTime(shown(c))})
		}
	}
	return results
}

// The edit gives the table a column and event time while rows wait.
func TestDelayReleasesEachRowAtItsTimeThroughCrashesAndAnEdit(t *testing.T) {
	eachSeed(t, nil, func(j *job) {
		j.start(clicks + delayed)
		arrivals := map[int]time.Time{}
		release := func(c click) time.Time { return later(c.Due, arrivals[c.Seq]) }
		for round := range 12 {
			if round == 4 {
				must(j.t, j.restart(withNote+delayed+windowOfClicks))
			}
			if round < 8 {
				j.feed(10, func(c click) time.Time {
					arrivals[c.Seq] = j.Now()
					return j.Now().Add(time.Duration(j.random.IntN(12)-2) * 500 * time.Millisecond)
				})
			}
			j.elapse(time.Duration(1000+j.random.IntN(2)*499) * time.Millisecond)
			j.expect(releasedBy(j.input, j.Now(), release, func(c click) time.Time { return c.Due }))
		}
	})
}

func TestDelayInEventTimeFollowsTheWatermarkThroughCrashesAndAnEdit(t *testing.T) {
	release := func(c click) time.Time { return later(c.Due, c.TS) }
	eachSeed(t, nil, func(j *job) {
		due := func(c click) time.Time { return c.TS.Add(time.Duration(j.random.IntN(12)-2) * 400 * time.Millisecond) }
		j.start(clicks + delayedInEventTime)
		j.feed(40, due)
		j.elapse(time.Hour)

		// The watermark is the least of the greatest times of the partitions, minus a second.
		var greatest [partitions]time.Time
		for _, c := range j.input {
			greatest[c.Who%partitions] = later(greatest[c.Who%partitions], c.TS)
		}
		watermark := slices.MinFunc(greatest[:], time.Time.Compare).Add(-time.Second)
		j.expect(releasedBy(j.input, watermark.Add(-time.Millisecond), release, release))

		must(j.t, j.restart(withNote+delayedInEventTime))
		j.feed(40, due)
		j.finish()
		j.expect(releasedBy(j.input, j.Now(), release, release))
	})
}

func TestDelayHoldsMoreRowsOfOneKeyThanAFunctionCould(t *testing.T) {
	j := started(t, clicks+strings.Replace(delayed, "PARTITION BY who", "", 1))
	for seq := range 20_000 {
		j.send(click{Seq: seq, TS: origin, Due: origin.Add(time.Duration(1+seq%7) * time.Second)})
	}
	j.commit()
	o := j.options(j.script)
	o.Groups = 5
	must(t, j.Restart(o))
	j.elapse(time.Minute)

	due := func(c click) time.Time { return c.Due }
	j.expect(releasedBy(j.input, j.Now(), due, due))
}

func TestDelayReadsALocalTimeInTheZoneOfTheSessionAndPassesNull(t *testing.T) {
	j := started(t, "SET 'table.local-time-zone' = 'Asia/Tokyo';"+clicks+delayed)
	j.appendRecord("clicks", "", `{"who":1,"due":"2030-01-01 21:00:05"}`)
	j.appendRecord("clicks", "", `{"who":2}`)
	j.elapse(4 * time.Second)
	j.expect([]result{{Who: 2}})
	j.elapse(time.Second)
	j.expect([]result{{Who: 2}, {Who: 1, At: "2030-01-01 21:00:05"}})
}

// The row that leaves last wins, although it has the lower offset.
func TestAnUpsertKeepsTheRowThatLeavesLast(t *testing.T) {
	j := started(t, clicks+`CREATE TABLE latest (who INT PRIMARY KEY NOT ENFORCED, seq INT)
		  WITH ('connector' = 'upsert-kafka', 'topic' = 'latest', 'key.format' = 'json', 'value.format' = 'json');
		INSERT INTO latest SELECT who, seq FROM DELAY(TABLE clicks PARTITION BY seq, DESCRIPTOR(due));`)
	j.send(click{Seq: 1, TS: origin, Due: origin.Add(2 * time.Second)})
	j.send(click{Seq: 2, TS: origin, Due: origin.Add(time.Second)})
	j.elapse(time.Second)
	j.elapse(time.Second)
	j.expectValues("latest", `{"who":0,"seq":2}`, `{"who":0,"seq":1}`)
}

func TestEditsThatWouldSpoilWaitingRowsAreRefused(t *testing.T) {
	const otherKey = "(SELECT n AS who, seq, n, due FROM clicks)"
	for edited, want := range map[string]string{
		clicks + strings.Replace(delayed, "TABLE clicks", otherKey, 1):             "key",
		withNote + strings.Replace(delayed, "seq, n", "seq, CHAR_LENGTH(note)", 1): "note",
		clicks + delayedInEventTime:                                                "wall clock",
		clicks + "INSERT INTO results SELECT who, seq, n, due FROM clicks":         "DELAY",
	} {
		j := started(t, clicks+delayed)
		j.send(click{TS: origin, Due: origin.Add(time.Hour)})
		j.commit()
		if err := j.restart(edited); err == nil || !strings.Contains(strings.ToLower(err.Error()), strings.ToLower(want)) {
			t.Errorf("the error is %v, want one with %q, for\n%s", err, want, edited)
		}
	}
}

func TestALateRowHasTheTimeAtWhichItLeaves(t *testing.T) {
	j := started(t, clicks+delayedInEventTime)
	j.send(click{Seq: 1, TS: origin, Due: origin})
	j.send(click{Seq: 2, TS: origin.Add(-time.Hour), Due: origin.Add(-time.Minute)})
	j.finish()
	j.expect([]result{{A: 2, At: sqlTime(origin.Add(-time.Second))}, {A: 1, At: sqlTime(origin)}})
}

func TestWaitingRowsOutlastAFilterBeforeDelay(t *testing.T) {
	j, due := started(t, clicks+delayed), origin.Add(time.Hour)
	j.send(click{Seq: 1, TS: origin, Due: due})
	j.commit()
	must(t, j.restart(clicks+strings.Replace(delayed, "TABLE clicks", "(SELECT * FROM clicks WHERE n > 0)", 1)))
	j.send(click{Seq: 2, TS: origin, Due: due})
	j.send(click{Seq: 3, N: 1, TS: origin, Due: due})
	j.elapse(time.Hour)
	j.expect([]result{{A: 1, At: sqlTime(due)}, {A: 3, B: 1, At: sqlTime(due)}})
}
