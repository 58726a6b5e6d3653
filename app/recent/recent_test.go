package recent

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
)

func TestCommitsDecideBetweenPartitions(t *testing.T) {
	// Each record is given by the times of its commit and of its event, in milliseconds.
	for name, c := range map[string]struct {
		partitions [][][2]int64
		want       string
	}{
		"a later commit of an earlier event leads": {
			[][][2]int64{{{1000, 900}, {1000, 800}}, {{2000, 5}}}, "1/0 0/0 0/1",
		},
		"a partition keeps its order": {
			[][][2]int64{{{8000, 8000}, {6000, 6000}, {10000, 10000}}, {{9000, 9000}, {7000, 7000}}}, "1/0 0/0 1/1 0/1",
		},
		"the partitions of one commit take turns": {
			[][][2]int64{{{1003, 9}, {1003, 8}, {1003, 7}, {1003, 6}}, {}, {{1000, 1}}}, "0/0 2/0 0/1 0/2",
		},
	} {
		lists := make([][]entry, len(c.partitions))
		for p, times := range c.partitions {
			for i, at := range times {
				lists[p] = append(lists[p], entry{
					partition: int32(p), offset: int64(i), committed: time.UnixMilli(at[0]), timestamp: time.UnixMilli(at[1]),
				})
			}
		}
		var got []string
		for _, e := range newestFirst(lists, 4) {
			got = append(got, fmt.Sprintf("%d/%d", e.partition, e.offset))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestExcerpts(t *testing.T) {
	long := strings.Repeat("€", excerptBytes)
	for data, want := range map[string]admin.Excerpt{
		"":     {},
		"\xff": {Text: "/w==", Base64: true, Bytes: 1},
		long:   {Text: long[:excerptBytes/3*3], Bytes: len(long), Truncated: true},
	} {
		if got := Excerpt([]byte(data)); *got != want {
			t.Errorf("got %+v, want %+v", *got, want)
		}
	}
}
