package jobstatus

import (
	"cmp"
	"maps"
	"slices"
)

const (
	// maxListedChannels is the length beyond which CondenseChannels shortens a list.
	maxListedChannels = 512
	// fullestChannels is the number of channels per edge that stay in a shortened list.
	fullestChannels = 8
)

// ChannelSum counts the channels whose bytes and limits one Channel adds up.
type ChannelSum struct {
	Channels int64 `json:"channels"`
	Full     int64 `json:"full"`
}

// Counts returns the number of channels that c stands for, and how many of them are full.
func (c Channel) Counts() ChannelSum {
	if c.Sum != nil {
		return *c.Sum
	}
	return ChannelSum{Channels: 1, Full: int64(OneIf(c.Full))}
}

// CondenseChannels shortens a long list of channels to the fullest ones of each edge and one sum of
// the others. Instances call it before they send each other a status, because the number of channels
// grows with the square of the number of subtasks.
func (s *Status) CondenseChannels() {
	if len(s.Channels) <= maxListedChannels {
		return
	}
	byEdge := map[string][]*Channel{}
	for i := range s.Channels {
		c := &s.Channels[i]
		byEdge[c.Edge] = append(byEdge[c.Edge], c)
	}
	s.Channels = make([]Channel, 0, len(byEdge)*(fullestChannels+1))
	for _, edge := range slices.Sorted(maps.Keys(byEdge)) {
		s.Channels = appendCondensed(s.Channels, edge, byEdge[edge])
	}
}

// appendCondensed appends the fullest channels of one edge to kept, and then one entry that sums up
// the others. An entry that is a sum already always goes into the new sum. It reorders channels.
func appendCondensed(kept []Channel, edge string, channels []*Channel) []Channel {
	most := len(kept) + fullestChannels
	slices.SortStableFunc(channels, func(a, b *Channel) int { return cmp.Compare(b.Bytes, a.Bytes) })
	rest := Channel{Edge: edge, From: -1, To: -1, Sum: &ChannelSum{}}
	for _, c := range channels {
		if c.Sum == nil && len(kept) < most {
			kept = append(kept, *c)
			continue
		}
		counts := c.Counts()
		rest.Sum.Channels += counts.Channels
		rest.Sum.Full += counts.Full
		rest.Bytes += c.Bytes
		rest.LimitBytes += c.LimitBytes
	}
	if rest.Sum.Channels == 0 {
		return kept
	}
	rest.Full = rest.Sum.Full > 0
	return append(kept, rest)
}
