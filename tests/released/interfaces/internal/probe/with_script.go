package probe

import "github.com/weirstream/weir/admin"

// withScript adds the route of the SQL script.
func withScript(s *setup) {
	s.options.Script = filled[*admin.Script]()
	s.requests = append(s.requests, "GET /api/v1/script")
}
