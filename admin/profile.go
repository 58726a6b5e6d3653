package admin

import (
	"net/http"
	"net/http/pprof"
)

// profilePath is where Go's tools look for profiles of a process.
const profilePath = "/debug/pprof/"

// profile serves a profile of this process. The route is protected, because profiling slows the job.
func (s *Server) profile(w http.ResponseWriter, r *http.Request) {
	if refusal := s.authorize(r, "profiling"); refusal != nil {
		s.answer(w, nil, refusal)
		return
	}
	switch r.PathValue("name") {
	case "profile":
		pprof.Profile(w, r)
	case "trace":
		pprof.Trace(w, r)
	default:
		pprof.Index(w, r)
	}
}
