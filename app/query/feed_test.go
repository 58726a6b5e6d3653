package query

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/lower"
)

// pacedReader delivers pace records at each fill, and finds its end only at the fill after the last.
type pacedReader struct {
	fileReader
	pace int64
}

func (r *pacedReader) fill(context.Context, time.Time) error {
	const total = 3 * chunkRows
	if box := &r.inbox; box.hungry() {
		box.ended = box.next == total
		for end := min(box.next+r.pace, total); box.next < end; box.next++ {
			box.queue = append(box.queue, record.Record{Offset: box.next})
		}
	}
	return nil
}

func TestTheSpeedOfInputsDoesNotChangeTheBatches(t *testing.T) {
	want := []string{"0:2048 false", "1:2048 false", "0:4096 false", "1:4096 false", "0:6144 true", "1:6144 true"}
	for _, paces := range [][]int64{{chunkRows, chunkRows}, {100, 9000}, {9000, 333}} {
		f, got := feed{now: time.Now()}, []string(nil)
		for _, pace := range paces {
			f.add(lower.Source{}, &pacedReader{pace: pace})
		}
		for !f.done(false) {
			ready, _, err := f.beginRound(t.Context(), false)
			must(t, err)
			if !ready {
				continue
			}
			for b := f.Poll(); b != nil; b = f.Poll() {
				got = append(got, fmt.Sprintf("%d:%d %t", b.At.Source, b.Next, !f.CaughtUp(b.At).IsZero()))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("the paces %v give %v", paces, got)
		}
	}
}

func TestALongQueueGivesEachRecordOnceAndInOrder(t *testing.T) {
	box := &inbox{}
	for ; box.next < 7*chunkRows+1; box.next++ {
		box.queue = append(box.queue, record.Record{Offset: box.next})
	}
	var f feed
	var next int64
	for len(box.queue) > 0 {
		for _, r := range f.take(box, record.SourcePartition{}).Records {
			if r.Offset != next {
				t.Fatalf("got the offset %d, want %d", r.Offset, next)
			}
			next++
		}
	}
	if next != box.next {
		t.Errorf("got %d records, want %d", next, box.next)
	}
}

func TestTheSampleEndsWithinAChunk(t *testing.T) {
	rows := strings.Repeat(`{"n":1}`+"\n", sampleRows) + `{"late":1}`
	wantFinal(t, over(t, "t.json", strings.NewReader(rows)), "SELECT * FROM t LIMIT 1", `{"n":1}`)
}
