package correct

import "github.com/weirstream/weir/internal/broker/scan"

// spans are the unread offsets of a partition, in the order in which they are read.
type spans struct {
	// Since is the range after the savepoint, and Before the range up to it.
	Since  scan.Span `json:"since"`
	Before scan.Span `json:"before"`
	// Again is the part of Before that precedes a gap in the offsets, and is read a second time.
	// The log cleaner may have removed a key's last record from that gap while Before was being
	// read. An older record of the key would then be mistaken for its last; see partition.confirm.
	Again scan.Span `json:"again"`
}

func (s *spans) length() int64 {
	return s.Since.To - s.Since.From + s.Before.To - s.Before.From + s.Again.To - s.Again.From
}

// current returns the span that is read next.
func (s *spans) current() *scan.Span {
	switch {
	case s.Since.From < s.Since.To:
		return &s.Since
	case s.Before.From < s.Before.To:
		return &s.Before
	}
	return &s.Again
}

// advance notes that the current span was read up to next. A gap in Before extends Again, so that
// the records before the gap are read a second time. gaps.Compacted is the end of the last gap that
// compaction may have left. gaps.Trimmed means that the log began after read.From, so a gap begins
// there.
func (s *spans) advance(next int64, gaps scan.Gaps) {
	read := s.current()
	if read == &s.Before {
		s.Again.To = max(s.Again.To, gaps.Compacted)
		if gaps.Trimmed {
			s.Again.To = max(s.Again.To, read.From)
		}
	}
	read.From = next
}

// abandon leaves nothing to read.
func (s *spans) abandon() {
	s.Since.From, s.Before.From, s.Again.From = s.Since.To, s.Before.To, s.Again.To
}
