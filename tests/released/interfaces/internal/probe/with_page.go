package probe

import (
	"context"
	"time"

	"github.com/weirstream/weir/admin"
)

// withPage adds the web page, and the routes that it uses.
func withPage(s *setup) {
	s.options.Savepoints, s.options.DeadLetters, s.options.Handover = job{}, job{}, job{}
	s.requests = append(s.requests,
		"GET /", "GET /api/v1/access", "GET /api/v1/dead-letters", "GET /api/v1/savepoints", "GET /api/v1/handover",
		"POST /api/v1/handover", `POST /api/v1/state/operator {"keys":["a",7]}`,
		`POST /api/v1/state/operator {"keys":["YQ=="],"base64":true}`, "POST /api/v1/state/operator malformed",
	)
}

func (job) Savepoints(context.Context) ([]admin.Savepoint, error) {
	return filled[[]admin.Savepoint](), nil
}

func (job) Latest(context.Context) ([]admin.DeadLetter, error) {
	return filled[[]admin.DeadLetter](), nil
}

func (job) StartHandover() {}

func (job) AwaitHandover(context.Context) (string, error) { return "done", nil }

func (job) HandoverTimeout() time.Duration { return time.Second }

func (job) LookupKeys(context.Context, string, []string) ([]byte, error) {
	return []byte(`{"entries":[]}`), nil
}
