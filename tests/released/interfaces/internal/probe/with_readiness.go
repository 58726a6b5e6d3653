package probe

import "github.com/weirstream/weir/internal/report/jobstatus"

// withReadiness adds the health routes that wait for views. The status gets
// a view that is still loading, so /healthz fails with the parameter views=1, and only with it.
func withReadiness(s *setup) {
	s.status.Views = append(s.status.Views, jobstatus.View{Instance: s.status.Instance, Declared: true, State: "loading"})
	s.requests = append(s.requests, "GET /healthz?views=1", "GET /readyz?views=1")
}
