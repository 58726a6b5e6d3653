package admin

import (
	"net/http"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// Script is the SQL of a job, without its comments and without the strings that may be secrets.
type Script = jobstatus.Script

// Statement is a statement of a Script.
type Statement = jobstatus.Statement

// GraphView is a group of operators that one SQL statement defines.
type GraphView = jobstatus.GraphView

// script serves the SQL of the job. It needs authorization, because the script has the expressions
// of the pipeline, which no open route shows.
func (s *Server) script(w http.ResponseWriter, r *http.Request) {
	if refusal := s.authorize(r, "reading the script"); refusal != nil {
		s.answer(w, nil, refusal)
		return
	}
	s.answer(w, map[string]*Script{"script": s.opts.Script}, nil)
}
