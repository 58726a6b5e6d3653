package viewclient

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// namedConn is a connection to an address of fakeName.
type namedConn struct {
	net.Conn
	address string
	open    *atomic.Int64
}

func (c namedConn) Close() error {
	c.open.Add(-1)
	return nil
}

// fakeName returns a dialer for a name whose addresses tell how they behave, and its open connections.
func fakeName(addresses ...string) (racingDialer, *atomic.Int64) {
	open := new(atomic.Int64)
	return racingDialer{
		lookup: func(context.Context, string) ([]string, error) { return addresses, nil },
		dial: func(ctx context.Context, _, address string) (net.Conn, error) {
			switch address {
			case "silent:80":
				<-ctx.Done()
				return nil, ctx.Err()
			case "refusing:80":
				return nil, syscall.ECONNREFUSED
			case "slow:80":
				time.Sleep(time.Second)
			}
			open.Add(1)
			return namedConn{address: address, open: open}, nil
		},
	}, open
}

func TestANameLeadsToEachAddressThatAnswers(t *testing.T) {
	for _, c := range []struct {
		addresses []string
		longest   time.Duration
		reached   int
	}{
		{[]string{"silent", "a", "b"}, headStart, 2},
		{[]string{"refusing", "a"}, 0, 1},
		{[]string{"slow", "a"}, headStart, 1},
		{[]string{"silent", "slow"}, headStart + time.Second, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			dialer, open := fakeName(c.addresses...)
			reached, longest := map[string]bool{}, time.Duration(0)
			for range 100 {
				began := time.Now()
				conn, err := dialer.connect(t.Context(), "tcp", "job:80")
				must(t, err)
				reached[conn.(namedConn).address], longest = true, max(longest, time.Since(began))
				must(t, conn.Close())
			}
			time.Sleep(time.Minute)
			equal(t, []any{c.addresses, longest, len(reached), open.Load()}, []any{c.addresses, c.longest, c.reached, int64(0)})
		})
	}
}

func TestANameFailsWhenAllItsAddressesHave(t *testing.T) {
	dialer, _ := fakeName("refusing", "refusing")
	if _, err := dialer.connect(t.Context(), "tcp", "job:80"); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("the error is %v", err)
	}
}

func TestOnlyAClientWithoutATransportGetsTheRacingDialer(t *testing.T) {
	own := new(http.Transport)
	shared := NewClient(Options{HTTPClient: new(http.Client)}).http.Transport
	if shared == nil || shared == http.DefaultTransport || NewClient(Options{}).http.Transport != shared {
		t.Error("clients without a transport do not share that with the racing dialer")
	}
	if NewClient(Options{HTTPClient: &http.Client{Transport: own}}).http.Transport != own {
		t.Error("the caller's transport was replaced")
	}
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestAnInstanceThatIsBehindIsNotLeftForASilentOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked string
		transport := transportFunc(func(r *http.Request) (*http.Response, error) {
			asked += r.URL.Host
			if r.URL.Host == "s" {
				time.Sleep(connectLimit)
				return nil, io.EOF
			}
			return &http.Response{
				StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}},
				Body: io.NopCloser(strings.NewReader(`{"checkpoint":1,"epoch":"e","behind":true,"rows":[null]}`)),
			}, nil
		})
		v := NewView[row]("v", Options{URL: "http://s,http://a,http://b", HTTPClient: &http.Client{Transport: transport}})
		for range 2 {
			asked = ""
			for range 4 {
				_, err := v.Get(t.Context(), 1)
				must(t, err)
			}
			if strings.Count(asked, "s") != 1 || !strings.Contains(asked, "ab") {
				t.Errorf("the client has asked %s, want s once, and a and b in turn", asked)
			}
			time.Sleep(silentTime)
		}
	})
}
