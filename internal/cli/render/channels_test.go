package render

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/admin"
)

func TestCondensedChannelsGiveTheSameRows(t *testing.T) {
	var s admin.Status
	for i := range 1000 {
		s.Channels = append(s.Channels, admin.Channel{Edge: "e", From: i, Buffer: admin.Buffer{Bytes: int64(i), LimitBytes: 900, Full: i >= 900}})
	}
	want := channelRows(s)
	s.CondenseChannels()
	if got := channelRows(s); len(s.Channels) >= 1000 || !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("%d channels give the rows %q, want %q", len(s.Channels), got, want)
	}
}
