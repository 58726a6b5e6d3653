package render

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

func TestCondensedChannelsGiveTheSameRows(t *testing.T) {
	var s jobstatus.Status
	for i := range 1000 {
		s.Channels = append(s.Channels, jobstatus.Channel{
			Edge: "e", From: i, Buffer: jobstatus.Buffer{Bytes: int64(i), LimitBytes: 900, Full: i >= 900},
		})
	}
	want := channelRows(s)
	s.CondenseChannels()
	if got := channelRows(s); len(s.Channels) >= 1000 || !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("%d channels give the rows %q, want %q", len(s.Channels), got, want)
	}
}
