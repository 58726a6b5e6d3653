package probe

import (
	"net/http"

	"github.com/weirstream/weir/admin"
)

// withViews adds the metrics and the paths of views. Real replies would need
// a running job, so the stub sends empty ones. The tests take the names of their fields from the
// OpenAPI document instead.
func withViews(s *setup) {
	s.options.Views = views{}
	s.requests = append(s.requests, "GET /api/v1/views", "GET /api/v1/views/x/key")
}

type views struct{}

func (views) ServeHTTP(http.ResponseWriter, *http.Request) {}

func (views) Interrupt() {}

func (views) Stats() []admin.ViewStats { return filled[[]admin.ViewStats]() }
