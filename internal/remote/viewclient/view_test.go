package viewclient

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// exchange is an expected request and its response. The SDKs are tested with the same ones.
type exchange struct {
	About, Query, Body, Type string
	Status                   int
	Reply                    []string
}

type row = map[string]any

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func scripted(t *testing.T, name string) *View[row] {
	text, err := os.ReadFile("../../../sdk/protocol/view-exchanges.json")
	must(t, err)
	var scripts map[string][]exchange
	must(t, json.Unmarshal(text, &scripts))
	return serve(t, scripts[name]...)
}

func serve(t *testing.T, script ...exchange) *View[row] {
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		e := script[min(int(requests.Add(1)), len(script))-1]
		body, _ := io.ReadAll(r.Body)
		query, _ := url.ParseQuery(e.Query)
		equal(t, []any{e.About, r.URL.EscapedPath(), r.Header.Get("Authorization"), r.URL.Query(), string(body)},
			[]any{e.About, "/api/v1/views/a%2Fb", "Bearer secret", query, e.Body})
		w.Header().Set("Content-Type", e.Type)
		w.WriteHeader(e.Status)
		_, _ = io.WriteString(w, strings.Join(e.Reply, ""))
	}))
	t.Cleanup(func() {
		server.Close()
		equal(t, int(requests.Load()), len(script))
	})
	return NewView[row]("a/b", Options{URL: server.URL, Token: "secret", Logger: slog.New(slog.DiscardHandler)})
}

func at(checkpoint uint64) AsOf { return AsOf{Checkpoint: checkpoint, Age: 300 * time.Millisecond} }

func TestGet(t *testing.T) {
	v := scripted(t, "get")
	got, err := v.Get(t.Context(), "a/..", AfterOffset("orders", 2, 1041), WaitAtMost(500*time.Millisecond))
	must(t, err)
	equal(t, got.Incomplete, "a window")
	equal(t, got.Row, &row{"n": json.Number("9007199254740993"), "total": json.Number("12345678901234567890.10")})

	got, err = v.Get(t.Context(), []any{"", int64(9007199254740993)}, MinCheckpoint(7))
	must(t, err)
	equal(t, got, Row[row]{AsOf: at(7)})

	if _, err := v.Get(t.Context(), "a"); !errors.As(err, new(*Error)) {
		t.Errorf("a web page gives the error %v", err)
	}
}

func TestAReadTriesOtherInstances(t *testing.T) {
	broken := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		panic(http.ErrAbortHandler)
	}))
	defer broken.Close()
	working := strings.TrimSuffix(scripted(t, "failover").client.bases[0], "/api/v1/views")
	v := NewView[row]("a/b", Options{URL: broken.URL + ", " + working, Token: "secret"})

	got, err := v.Get(t.Context(), "a")
	must(t, err)
	equal(t, got, Row[row]{AsOf: at(7)})
	_, err = v.Get(t.Context(), "a")
	equal(t, refusalOf(err).Reason, "timeout")
}

func TestASilentAddressDelaysAReadBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dialed := make(chan string, 2)
		transport := &http.Transport{DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			dialed <- address
			<-t.Context().Done()
			return nil, io.EOF
		}}
		ctx, cancel := context.WithTimeout(t.Context(), connectLimit+time.Second)
		defer cancel()
		v := NewView[row]("v", Options{URL: "http://a,http://b", HTTPClient: &http.Client{Transport: transport}})
		if _, err := v.Get(ctx, 1); err == nil || len(dialed) != 2 {
			t.Errorf("the client has tried %d addresses: %v", len(dialed), err)
		}
	})
}

func TestPages(t *testing.T) {
	var got []Page[row]
	q := Query{Where: Where{"order": "a& b", "n.gte": 5}, Limit: 2, Descending: true}
	for page, err := range scripted(t, "pages").Pages(t.Context(), q) {
		must(t, err)
		got = append(got, page)
	}
	equal(t, got, []Page[row]{{at(41), []*row{}, "p2"}, {at(42), []*row{{"n": json.Number("5")}}, ""}})
}

func TestAFilterNeedsASingleValue(t *testing.T) {
	for _, value := range []any{nil, []string{"ann", "bob"}} {
		if _, err := serve(t).List(t.Context(), Query{Where: Where{"customer": value}}); err == nil {
			t.Errorf("%v is accepted", value)
		}
	}
}

func TestFollow(t *testing.T) {
	var got []any
	for update, err := range scripted(t, "follow").Follow(t.Context(), Where{"paid": true}, "") {
		got = append(got, update, err)
	}
	first := []Change[row]{{[]any{"a"}, &row{"n": json.Number("1")}}, {[]any{"é"}, &row{"n": json.Number("2")}}}
	equal(t, got, []any{
		Update[row]{at(7), true, first, "r1"}, nil,
		Update[row]{at(8), false, []Change[row]{{Key: []any{"a"}}}, "r2"}, nil,
		Update[row]{at(9), true, nil, "r3"}, nil,
		Update[row]{}, &Error{http.StatusUnauthorized, "unauthorized", "the token does not match"},
	})
}

func TestFollowEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var got []error
	for _, err := range serve(t).Follow(ctx, nil, "") {
		got = append(got, err)
	}
	equal(t, got, []error{context.Canceled})
}

func TestFollowEndsAtAnUntrustedCertificate(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	var last error
	for _, err := range NewView[row]("v", Options{URL: server.URL}).Follow(t.Context(), nil, "") {
		last = err
	}
	equal(t, errors.As(last, new(*tls.CertificateVerificationError)), true)
}

func TestExportFailsWithoutACheckpoint(t *testing.T) {
	v := serve(t, exchange{Status: http.StatusOK, Type: "text/event-stream", Reply: []string{
		"event: changes\n", `data: {"changes":[{"key":[1],"row":{"n":1}}]}`, "\n\n",
	}})
	if _, err := v.client.Export(t.Context(), v.name, io.Discard); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("got %v", err)
	}
}

// A stream that is cut at any byte must give its first event whole, or not at all.
func FuzzCutStream(f *testing.F) {
	const text = ": alive\r\n\r\nevent: checkpoint\nid: r1\ndata: {\ndata: }\n\nevent: reset\n"
	for cut := range len(text) {
		f.Add(text[:cut], text[cut:])
	}
	f.Fuzz(func(t *testing.T, head, tail string) {
		got, err := readEvent(bufio.NewScanner(strings.NewReader(head)))
		if err != nil || strings.HasSuffix(head, "\r") { // a carriage return ends a line
			return
		}
		want, err := readEvent(bufio.NewScanner(strings.NewReader(head + tail)))
		must(t, err)
		equal(t, got, want)
	})
}
