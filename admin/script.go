package admin

import (
	"net/http"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// script serves the SQL of the job. It needs authorization, because the script has the expressions
// of the pipeline, which no open route shows.
func (s *Server) script(w http.ResponseWriter, r *http.Request) {
	if refusal := s.authorize(r, "reading the script"); refusal != nil {
		s.answer(w, nil, refusal)
		return
	}
	s.answer(w, map[string]*jobstatus.Script{"script": s.opts.Script}, nil)
}
