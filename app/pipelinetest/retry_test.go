package pipelinetest

import (
	"net/http/httptest"
	"testing"

	"github.com/weirstream/weir/tests/servicetest"
)

func TestRetriesFollowTheVirtualClock(t *testing.T) {
	server := httptest.NewServer(servicetest.Service{Func: func(in *servicetest.Invocation) error {
		in.Results = []servicetest.Result{{Value: in.Value}}
		if in.Key == "locked" && in.Tries < 4 {
			return servicetest.ErrRetryKey
		}
		return nil
	}})
	defer server.Close()

	passes(t, write(t, `
sources: {in: {topic: in, format: json}}
operators: {p: {from: in, key: key, call: {url: "`+server.URL+`"}, retry: {after: [1s, 1s, 1s, 1m], max_waiting: 1}}}
sinks: {out: {from: p, topic: out}}
`, `
tests:
  - name: retries
    steps:
      - send: {in: [{key: locked, value: 1}, {key: locked, value: 2}, {key: free, value: 3}]}
      - advance: 62s
      - expect: {out: [{key: free, value: 3}]}
      - advance: 1s
      - expect: {out: [{key: locked, value: 1}]}
      - end
      - expect: {out: [{key: locked, value: 2}]}
`))
}
