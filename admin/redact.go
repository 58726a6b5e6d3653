package admin

import (
	"net/http"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// maySeeRecords reports whether the response to r may quote records.
func (s *Server) maySeeRecords(r *http.Request) bool { return s.authorize(r, "reading records") == nil }

// statusFor returns the status as the client of r may see it. Errors and warnings can quote
// records, so a client without authorization gets their redacted forms. The redaction comes before
// Complete, because Complete copies those texts into derived fields such as the diagnosis.
func (s *Server) statusFor(r *http.Request) jobstatus.Status {
	return s.present(r, s.opts.Job.Status())
}

// briefFor is statusFor for a health probe, which must not wait for another instance.
func (s *Server) briefFor(r *http.Request) jobstatus.Status {
	return s.present(r, s.opts.Job.Brief())
}

func (s *Server) present(r *http.Request, st jobstatus.Status) jobstatus.Status {
	if !s.maySeeRecords(r) {
		st.Redact()
	}
	// This map from full texts to redacted ones is only for other instances, never for a client.
	st.Redactions = nil
	return jobstatus.Complete(st)
}
