package admin

import (
	"net/http"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// maySeeRecords reports whether the response to r may quote records.
func (s *Server) maySeeRecords(r *http.Request) bool { return s.authorize(r, "reading records") == nil }

// statusFor returns the status as the client of r may see it. The diagnosis and the probes quote
// the texts after their redaction.
func (s *Server) statusFor(r *http.Request) Status {
	st := s.opts.Job.Status()
	if !s.maySeeRecords(r) {
		jobstatus.Redact(&st)
	}
	st.Redactions = nil
	return jobstatus.Complete(st)
}
