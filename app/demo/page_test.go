package demo

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestPageKeepsItsAddressWhileTheInstanceRestarts(t *testing.T) {
	var address atomic.Value
	address.Store("")
	p, err := servePage(t.Context(), func() string { return address.Load().(string) })
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := p.close(); err != nil {
			t.Error(err)
		}
	}()
	expect := func(status int, text string) {
		t.Helper()
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, p.url+"a%2Fb?c=d", nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Host, request.Close = "rebound.example", true
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if body, err := io.ReadAll(response.Body); err != nil || response.StatusCode != status ||
			!strings.Contains(string(body), text) {
			t.Errorf("status %d, %q, error %v; want %d, %q", response.StatusCode, body, err, status, text)
		}
	}
	for start := range 2 {
		expect(http.StatusServiceUnavailable, "starting again")
		instance := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, start, " ", r.Host, r.RequestURI)
		}))
		address.Store(instance.Listener.Addr().String())
		expect(http.StatusOK, fmt.Sprint(start, " rebound.example/a%2Fb?c=d"))
		address.Store("")
		instance.Close()
	}
}
