package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/oauth2"

	"github.com/weirstream/weir/internal/remote/store/cloud"
)

func TestATokenIsRenewedEarlyAndOutlastsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var fetches int
		var outage error
		var r *http.Request
		tokens := NewTokens("test", func(context.Context) (*oauth2.Token, error) {
			fetches++
			return &oauth2.Token{AccessToken: fmt.Sprint("t", fetches), Expiry: time.Now().Add(time.Hour)}, outage
		})
		expect := func(after time.Duration, want string, wantFetches int) {
			t.Helper()
			time.Sleep(after)
			r = httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
			err := tokens.Authorize(r)
			got := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
			if got != want || fetches != wantFetches || (err == nil) != (want != "") {
				t.Fatalf("got %q, %v after %d fetches, want %q after %d", got, err, fetches, want, wantFetches)
			}
		}
		expect(0, "t1", 1)
		expect(29*time.Minute, "t1", 1)
		expect(time.Minute, "t2", 2)
		outage = errors.New("down")
		expect(30*time.Minute, "t2", 3)
		expect(14*time.Minute, "t2", 3)
		expect(time.Minute, "t2", 4)
		expect(15*time.Minute, "", 5)
		outage = nil
		expect(0, "t6", 6)
		tokens.Forget(r)
		expect(0, "t7", 7)
	})
}

func TestTheExpiryOfATokenHasSeveralForms(t *testing.T) {
	inAnHour := time.Now().Add(time.Hour)
	absolute := fmt.Sprintf(`"expires_on":"%d"`, inAnHour.Unix())
	for _, field := range []string{`"expires_in":3600`, `"expires_in":"3600"`, absolute} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"access_token":"t",%s}`, field)
		}))
		t.Cleanup(server.Close)
		client, err := NewClient(cloud.Address{}, cloud.Connection{Silence: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		r, _ := NewRequest(t.Context(), http.MethodGet, server.URL, nil, nil, 0)
		if token, err := client.FetchToken(r); err != nil || token.AccessToken != "t" ||
			token.Expiry.Sub(inAnHour).Abs() > time.Minute {
			t.Errorf("%s gives %+v, %v", field, token, err)
		}
	}
}
