package probe

import (
	"context"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// withNotices adds the notices and the latest records of sinks.
func withNotices(s *setup) {
	for _, cause := range s.causes {
		s.status.Notices = append(s.status.Notices, jobstatus.Notice{Node: "x", Cause: cause, Count: 1})
	}
	s.options.Sinks = sinks{}
	s.requests = append(s.requests, "GET /api/v1/sinks/x/records")
}

type sinks struct{}

func (sinks) Latest(context.Context, string) ([]admin.SinkRecord, error) {
	return filled[[]admin.SinkRecord](), nil
}
