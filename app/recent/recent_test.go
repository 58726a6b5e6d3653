package recent

import (
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
)

func TestTimestampsDecideOnlyBetweenPartitions(t *testing.T) {
	at := func(position string, millis int64) admin.SinkRecord {
		return admin.SinkRecord{Position: position, Timestamp: time.UnixMilli(millis)}
	}
	partitions := map[int32][]admin.SinkRecord{
		0: {at("0/0", 100), at("0/1", 60), at("0/2", 80)},
		1: {at("1/0", 70), at("1/1", 90)},
	}

	var positions []string
	for _, r := range newestFirst(partitions) {
		positions = append(positions, r.Position)
	}
	if got, want := strings.Join(positions, " "), "1/1 0/2 1/0 0/1 0/0"; got != want {
		t.Errorf("got %s, want %s", got, want)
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
