package lookup

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/internal/remote/httpapi"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/topology/verb"
)

func TestAnAPIBreaksDuringAFetch(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) > 1 {
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	defer server.Close()
	address, err := httpapi.ParseURL(server.URL + "/{{id}}")
	if err != nil {
		t.Fatal(err)
	}
	s := newAPIStore(&lookup{by: make([]verb.Expression, 1), api: &api{inURL: []int{0}, requests: 1, API: &httpapi.API{
		URL: address, Endpoint: service.Endpoint{URL: server.URL}, Method: http.MethodGet,
		Success: httpapi.Codes{http.StatusOK: true},
	}}})
	defer s.Close()

	var keys [][]byte
	for n := range 30 {
		keys = append(keys, appendPart(nil, []byte(strconv.Itoa(n))))
	}
	answered := 0
	for err == nil && answered < len(keys) {
		var answers [][]byte
		answers, err = s.Fetch(t.Context(), keys[answered:])
		answered += len(answers)
	}
	if answered != 10 { // the first key, and nine that go to on_error
		t.Errorf("%d keys have answers, want 10; the last fetch has returned %v", answered, err)
	}
}
