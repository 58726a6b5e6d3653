package probe

import "github.com/weirstream/weir/internal/report/jobstatus"

// withScript adds the route of the SQL script.
func withScript(s *setup) {
	s.options.Script = filled[*jobstatus.Script]()
	s.requests = append(s.requests, "GET /api/v1/script")
}
