package service

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/weirstream/weir/internal/report/excerpt"
	"github.com/weirstream/weir/internal/tool/certs"
	"github.com/weirstream/weir/record"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// oneOutcome is a valid reply to callOf(1).
const oneOutcome = `{"keys":[{"state":1}]}`

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// callOf returns a call with an entry for each number of events.
func callOf(events ...int) *Call {
	call := &Call{Operator: "totals"}
	for _, n := range events {
		call.Entries = append(call.Entries, Entry{Events: make([]Event, n)})
	}
	return call
}

func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func answer(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }
}

// serveRaw passes each connection to handle, one after the other, and then closes it.
func serveRaw(t *testing.T, handle func(l net.Listener, conn net.Conn, request func() bool)) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var wg sync.WaitGroup
	wg.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			r := bufio.NewReader(conn)
			handle(l, conn, func() bool {
				req, err := http.ReadRequest(r)
				if err == nil {
					_, err = io.Copy(io.Discard, req.Body)
				}
				return err == nil
			})
			conn.Close()
		}
	})
	t.Cleanup(func() {
		l.Close()
		wg.Wait()
	})
	return "http://" + l.Addr().String()
}

func answerRaw(t *testing.T, response string) string {
	return serveRaw(t, func(_ net.Listener, conn net.Conn, request func() bool) {
		if request() {
			_, _ = io.WriteString(conn, response)
		}
	})
}

// connect returns a client whose timeout, unless e has one, never expires in a test.
func connect(t *testing.T, e Endpoint) *Client {
	if e.Timeout == 0 {
		e.Timeout = time.Hour
	}
	c := NewClient(e, 4, nil)
	t.Cleanup(c.Close)
	return c
}

func do(t *testing.T, c *Client) error { return c.Do(t.Context(), callOf(1), new(Reply)) }

// wantFailure checks the kind and the text of err, and returns its RetryAfter.
func wantFailure(t *testing.T, err error, kind Kind, text string) time.Duration {
	t.Helper()
	var failure *Error
	if !errors.As(err, &failure) || failure.Kind != kind || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %#v (%v), want kind %d with %q", err, err, kind, text)
	}
	if len(err.Error()) > 500 || strings.ContainsAny(err.Error(), "\r\n\x1b") {
		t.Fatalf("not one short line: %q", err)
	}
	return failure.RetryAfter
}

func TestStatusDecidesTheKind(t *testing.T) {
	for kind, statuses := range map[Kind][]int{
		NotNow: {408, 429, 502, 503, 504}, Misconfigured: {301, 307, 401, 403, 404}, Failed: {400, 405, 413, 415, 500},
	} {
		for _, status := range statuses {
			c := connect(t, Endpoint{URL: serve(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Location", "/again")
				w.Header().Set("Retry-After", "7")
				http.Error(w, "line one\n\x1bline two"+strings.Repeat("é", 9000), status)
			})})
			if pause := wantFailure(t, do(t, c), kind, fmt.Sprint("status ", status)); pause != 7*time.Second {
				t.Errorf("RetryAfter = %v", pause)
			}
			wantFailure(t, c.Post(t.Context(), callOf(2, 1)), kind, ": line one line twoé")
			if n := c.stats.Counts(); n.Calls != 2 || n.Events != 4 || n.Failures[kind] != 2 || n.Batches[0] != 1 ||
				n.Batches[2] != 1 {
				t.Errorf("status %d: counts = %+v", status, n)
			}
		}
	}
}

func TestOnlyPostTakesAny2xx(t *testing.T) {
	c := connect(t, Endpoint{URL: answerRaw(t, "HTTP/1.0 201 Created\r\n\r\nthanks")})
	must(t, c.Post(t.Context(), callOf(1)))
	wantFailure(t, do(t, c), Failed, "201 Created (expected 200)")
}

func TestPlainHTTP10Handler(t *testing.T) {
	c := connect(t, Endpoint{URL: answerRaw(t, "HTTP/1.0 200 OK\r\n\r\n"+oneOutcome)})
	var reply Reply
	for range 3 {
		must(t, c.Do(t.Context(), callOf(1), &reply))
		if string(reply.Outcomes[0].State) != "1" {
			t.Fatalf("outcomes = %v", reply.Outcomes)
		}
	}
}

func TestBadResponses(t *testing.T) {
	for response, want := range map[string]string{
		"":          "the connection broke",
		"hello\r\n": "malformed HTTP response",
		"HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n" + oneOutcome:                  "unexpected EOF",
		"HTTP/1.1 200 OK\r\nContent-Length: 99999999999\r\n\r\n":                      "larger than 32 MiB",
		"HTTP/1.0 200 OK\r\nContent-Encoding: gzip\r\n\r\n\x1f\x8b":                   "not a JSON object",
		"HTTP/1.0 200 OK\r\n\r\n" + oneOutcome[:12]:                                   "invalid reply: keys[0]",
		"HTTP/1.1 101 Switching\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n": "status 101",
	} {
		wantFailure(t, do(t, connect(t, Endpoint{URL: answerRaw(t, response)})), Failed, want)
	}
}

func TestEndlessBodyIsCutOff(t *testing.T) {
	c := connect(t, Endpoint{URL: serve(t, func(w http.ResponseWriter, _ *http.Request) {
		chunk := bytes.Repeat([]byte(" "), 1<<20)
		for err := error(nil); err == nil; {
			_, err = w.Write(chunk)
		}
	})})
	wantFailure(t, do(t, c), Failed, "larger than 32 MiB")
	must(t, c.Post(t.Context(), callOf(1)))
}

// stalling returns the URL of a service that begins a reply, calls begun, and never ends the reply.
func stalling(t *testing.T, begun func()) string {
	return serveRaw(t, func(_ net.Listener, conn net.Conn, request func() bool) {
		if request() {
			_, _ = io.WriteString(conn, "HTTP/1.0 200 OK\r\n\r\n{")
			begun()
			request()
		}
	})
}

func TestTimeoutCoversTheBody(t *testing.T) {
	var begun atomic.Bool
	c := connect(t, Endpoint{URL: stalling(t, func() { begun.Store(true) }), Timeout: 50 * time.Millisecond})
	err := do(t, c)
	for !begun.Load() || strings.Contains(err.Error(), "cannot connect") { // the time may be over before that
		err = do(t, c)
	}
	wantFailure(t, err, Failed, "timeout of 50ms")
}

func TestCancellationIsNoFailure(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	c := connect(t, Endpoint{URL: stalling(t, cancel)})
	if err := c.Do(ctx, callOf(1), new(Reply)); !errors.Is(err, context.Canceled) || c.stats.Counts() != (Counts{}) {
		t.Errorf("got %v, %+v", err, c.stats.Counts())
	}
}

func TestNoConnectionIsNotNow(t *testing.T) {
	wantFailure(t, do(t, connect(t, Endpoint{Socket: filepath.Join(t.TempDir(), "absent")})), NotNow, "cannot connect")
	silent := serveRaw(t, func(_ net.Listener, conn net.Conn, _ func() bool) { _, _ = io.Copy(io.Discard, conn) })
	handshake := Endpoint{URL: strings.Replace(silent, "http", "https", 1), Timeout: 50 * time.Millisecond}
	wantFailure(t, do(t, connect(t, handshake)), NotNow, "cannot connect")
}

var keepAlive = fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(oneOutcome), oneOutcome)

func TestClosedIdleConnectionBlamesNoEvent(t *testing.T) {
	c := connect(t, Endpoint{URL: serveRaw(t, func(_ net.Listener, conn net.Conn, request func() bool) {
		request()
		_, _ = io.WriteString(conn, keepAlive)
		request() // the latest moment to close
	})})
	for range 5 {
		must(t, do(t, c))
	}
}

func TestCallThatEndsTheServiceIsBlamed(t *testing.T) {
	answered := false
	c := connect(t, Endpoint{URL: serveRaw(t, func(l net.Listener, conn net.Conn, request func() bool) {
		for request() {
			if answered {
				l.Close()
				return
			}
			_, _ = io.WriteString(conn, keepAlive)
			answered = true
		}
	})})
	must(t, do(t, c))
	wantFailure(t, do(t, c), Failed, "the connection broke")
}

// With -race, this test fails if a buffer is reused while net/http still sends it.
func TestEarlyAnswersDoNotMixBodies(t *testing.T) {
	c := connect(t, Endpoint{URL: serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	})})
	call := callOf(1)
	call.Raw, call.Entries[0].Events[0].Value = true, make([]byte, 2<<20)
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for range 3 {
				if err := c.Post(t.Context(), call); err == nil {
					t.Error("status 503 has acknowledged a call")
				}
			}
		})
	}
	wg.Wait()
}

func TestProtobufIsNegotiated(t *testing.T) {
	var refuse atomic.Bool
	types := make(chan string, 10)
	c := connect(t, Endpoint{URL: serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		types <- strings.TrimPrefix(r.Header.Get("Content-Type"), "application/")
		switch {
		case string(body) == `{"version":1,"operator":"totals","keys":[]}`:
			_, _ = io.WriteString(w, `{"keys":[],"accept":"protobuf","partial":true}`)
		case body[0] == '{':
			_, _ = io.WriteString(w, oneOutcome)
		case refuse.Load():
			w.WriteHeader(http.StatusUnsupportedMediaType)
		default:
			_, _ = w.Write([]byte{1<<3 | 2, 0})
		}
	})})
	must(t, do(t, c))
	must(t, c.Probe(t.Context(), "totals"))
	must(t, do(t, c))
	must(t, c.Post(t.Context(), callOf(1)))
	refuse.Store(true)
	must(t, do(t, c))
	must(t, do(t, c))
	close(types)
	var got []string
	for name := range types {
		got = append(got, name)
	}
	if want := []string{"json", "json", "x-protobuf", "json", "x-protobuf", "json", "json"}; !slices.Equal(got, want) {
		t.Errorf("encodings = %v, want %v", got, want)
	}
	if n := c.stats.Counts(); !c.Partial() || n.Calls != 5 || n.Failures[Failed] != 0 {
		t.Errorf("partial = %v, counts = %+v", c.Partial(), n)
	}
}

func TestUnixSocket(t *testing.T) {
	t.Chdir(t.TempDir()) // keeps the path short
	l, err := net.Listen("unix", "s.sock")
	must(t, err)
	server := &httptest.Server{Listener: l,
		Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, `{"keys":[{"state":"%s%s"}]}`, r.Host, r.URL)
		})}}
	server.Start()
	defer server.Close()
	for url, want := range map[string]string{"": `"localhost/"`, "http://shop/totals?a=b": `"shop/totals?a=b"`} {
		var reply Reply
		must(t, connect(t, Endpoint{URL: url, Socket: "s.sock"}).Do(t.Context(), callOf(1), &reply))
		if string(reply.Outcomes[0].State) != want {
			t.Errorf("url %q reached %s, want %s", url, reply.Outcomes[0].State, want)
		}
	}
}

func TestTLS(t *testing.T) {
	ca, pairs, err := certs.Make(certs.Options{
		Dir: t.TempDir(), Names: []string{"shop"}, Role: "weir", Life: time.Hour, Now: time.Now(),
	})
	must(t, err)
	good := TLS{CAFile: ca.Cert, CertFile: pairs[0].Cert, KeyFile: pairs[0].Key, ServerName: "shop"}
	server := httptest.NewUnstartedServer(answer(oneOutcome))
	server.TLS, err = good.files().Config("")
	must(t, err)
	server.TLS.ClientCAs, server.TLS.ClientAuth = server.TLS.RootCAs, tls.RequireAndVerifyClientCert
	server.TLS.MaxVersion = tls.VersionTLS12 // refuses within the handshake, and thus without a race
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	defer server.Close()
	must(t, do(t, connect(t, Endpoint{URL: server.URL, TLS: good})))
	for want, change := range map[string]func(*TLS){
		"unknown authority":      func(c *TLS) { c.CAFile = "" },
		"not other":              func(c *TLS) { c.ServerName = "other" },
		"remote error":           func(c *TLS) { c.CertFile = "" },
		"tls.key: open":          func(c *TLS) { c.KeyFile += ".absent" },
		"has no PEM certificate": func(c *TLS) { c.CAFile = c.KeyFile },
	} {
		bad := good
		change(&bad)
		wantFailure(t, do(t, connect(t, Endpoint{URL: server.URL, TLS: bad})), Misconfigured, want)
	}
	plain := strings.Replace(serve(t, answer(oneOutcome)), "http", "https", 1)
	wantFailure(t, do(t, connect(t, Endpoint{URL: plain})), Misconfigured, "check url")
}

func TestHeaders(t *testing.T) {
	file, seen := filepath.Join(t.TempDir(), "token"), make(chan *http.Request, 1)
	url := serve(t, func(_ http.ResponseWriter, r *http.Request) { seen <- r })
	c := connect(t, Endpoint{
		URL:     strings.Replace(url, "//", "//ann:p%40ss@", 1),
		Headers: map[string]string{"x-team": "shop", "host": "virtual"}, HeaderFiles: map[string]string{"X-Token": file},
	})
	const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	call := callOf(1, 3)
	for i, value := range []string{"00-00000000000000000000000000000000-b7ad6b7169203331-01", parent, parent[:54] + "0"} {
		call.Entries[1].Events[i].Headers = []record.Header{{Key: []byte("traceparent"), Value: []byte(value)}}
	}
	wantFailure(t, do(t, c), Misconfigured, "header_files.X-Token: open")
	for _, token := range []string{"first", "other"} {
		must(t, os.WriteFile(file, []byte(" "+token+"\r\n"), 0o600))
		must(t, c.Post(t.Context(), call))
		r := <-seen
		user, password, _ := r.BasicAuth()
		got := []string{
			r.Header.Get("X-Token"), r.Header.Get("X-Team"), r.Host, user, password, r.Header.Get("Traceparent"),
			r.Header.Get("Accept-Encoding"),
		}
		if want := []string{token, "shop", "virtual", "ann", "p@ss", parent, ""}; !slices.Equal(got, want) ||
			r.ContentLength <= 0 {
			t.Errorf("got %q with length %d, want %q", got, r.ContentLength, want)
		}
	}
	for content, want := range map[string]string{
		"\n": "is empty", "a\nb": "line break", strings.Repeat("x", MaxHeaderBytes+1): "longer than 16 KiB",
	} {
		must(t, os.WriteFile(file, []byte(content), 0o600))
		wantFailure(t, do(t, connect(t, Endpoint{URL: url, HeaderFiles: map[string]string{"X-Token": file}})),
			Misconfigured, want)
		must(t, c.Post(t.Context(), call))
		if got := (<-seen).Header.Get("X-Token"); got != "other" {
			t.Errorf("a running client sent %q while the file %s, want the last good value", got, want)
		}
	}
}

func TestErrorsHideEchoedSecrets(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(file, []byte("from-file-HUSH"), 0o600))
	const echo = "user-HUSH word-HUSH /?k=query%2DHUSH query-HUSH token-HUSH from-file-HUSH"
	for _, response := range []string{
		"HTTP/1.0 401 " + echo + "\r\n\r\n" + echo,
		"HTTP/1.0 500 x\r\n\r\n" + strings.Repeat("x", excerpt.MaxBytes-12) + "from-file-HUSH",
		"HTTP/1.0 200 OK\r\n\r\n" + `{"token-HUSH":1}`,
		"token-HUSH\r\n",
	} {
		e := Endpoint{
			URL:     strings.Replace(answerRaw(t, response), "//", "//user-HUSH:word-HUSH@", 1) + "/?k=query%2DHUSH",
			Headers: map[string]string{"X-Key": "Bearer token-HUSH"}, HeaderFiles: map[string]string{"X-Token": file},
		}
		text := fmt.Sprint(e, do(t, connect(t, e)))
		if strings.Contains(text, "HU") || !strings.Contains(text, "***") {
			t.Errorf("%q gives %s", response, text)
		}
	}
}

func TestRetriesHideEchoedSecrets(t *testing.T) {
	url := serve(t, answer(`{"keys":[{"retry":{"of":0,"error":"token-HUSH is over its quota"}}]}`))
	call := callOf(1)
	call.Retry = true
	var reply Reply
	must(t, connect(t, Endpoint{URL: url, Headers: map[string]string{"X-Key": "Bearer token-HUSH"}}).
		Do(t.Context(), call, &reply))
	if got := reply.Outcomes[0].Retry.Error; got != "*** is over its quota" {
		t.Errorf("error = %q", got)
	}
}

func TestReasonsHideTheValuesOfAQueryAndOfCookies(t *testing.T) {
	url := serve(t, answer(`{"keys":[{"reject":[{"of":0,"error":"customer query-HUSH, crumb-HUSH, cGFkZGVk=="}]}]}`))
	var reply Reply
	must(t, connect(t, Endpoint{
		URL:     url + "/?customer=query-HUSH&n=1",
		Headers: map[string]string{"Cookie": "sid=crumb-HUSH; a=1", "X-Key": "cGFkZGVk=="},
	}).Do(t.Context(), callOf(1), &reply))
	if got := reply.Outcomes[0].Rejections[0].Error; got != "customer ***, ***, ***" {
		t.Errorf("error = %q", got)
	}
}

func TestRejectionsHideEchoedSecrets(t *testing.T) {
	url := serve(t, answer(`{"keys":[{"reject":[{"of":0,"error":"shop refuses token-HUSH\nfor ann"}]}]}`))
	var reply Reply
	must(t, connect(t, Endpoint{URL: url, Headers: map[string]string{"X-Key": "Bearer token-HUSH", "X-Team": "shop"}}).
		Do(t.Context(), callOf(1), &reply))
	if got := reply.Outcomes[0].Rejections[0].Error; got != "shop refuses ***\nfor ann" {
		t.Errorf("error = %q", got)
	}
}
