package peer

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// patience is how long a test waits for what must come.
const patience = 10 * time.Second

// testNode is a node that is served until the test ends.
type testNode struct {
	*Node
	refused chan Reason
}

func start(t *testing.T, id string, change func(*Options)) testNode {
	t.Helper()
	refused := make(chan Reason, 1000)
	opts := Options{
		Listen: "127.0.0.1:0", Job: "job", Instance: id, Build: "test", Pipeline: "digest",
		Refused: func(r Reason) { refused <- r },
	}
	if change != nil {
		change(&opts)
	}
	n, err := Listen(opts)
	if err != nil {
		t.Fatal(err)
	}
	n.Handle(KindControl, func(c *Conn) { _, _ = io.Copy(c, c) })
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.Serve(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return testNode{n, refused}
}

func (n testNode) wantRefused(t *testing.T, want Reason) {
	t.Helper()
	select {
	case got := <-n.refused:
		if got != want {
			t.Errorf("refused for %q, want %q", got, want)
		}
	case <-time.After(patience):
		t.Errorf("not refused, want %q", want)
	}
}

func dial(t *testing.T, from, to testNode) (*Conn, error) {
	t.Helper()
	conn, err := from.Dial(t.Context(), to.Addr(), KindControl, 7)
	if err == nil {
		t.Cleanup(func() { conn.Close() })
	}
	return conn, err
}

// echoes says that bytes go both ways.
func echoes(t *testing.T, c *Conn) {
	t.Helper()
	if err := c.SetDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	buf := make([]byte, 5)
	if _, err := c.Write([]byte("hello")); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(c, buf); err != nil || string(buf) != "hello" {
		t.Fatalf("echo %q, %v", buf, err)
	}
}

func wantRefusal(t *testing.T, err error, want Reason) {
	t.Helper()
	var r *RefusedError
	if !errors.As(err, &r) || r.Reason != want {
		t.Errorf("error %v, want a refusal for %q", err, want)
	}
}

func TestBothSidesKnowEachOther(t *testing.T) {
	a := start(t, "a", nil)
	b := start(t, "b", nil)
	seen := make(chan Hello, 1)
	b.Handle(KindControl, func(c *Conn) {
		seen <- c.Peer()
		_, _ = io.Copy(c, c)
	})
	conn, err := dial(t, a, b)
	if err != nil {
		t.Fatal(err)
	}
	echoes(t, conn)
	if got, want := <-seen,
		(Hello{Version, "job", "a", a.Addr(), a.process, KindControl, "test", "digest", 7, level, ""}); got != want {
		t.Errorf("the called saw %+v, want %+v", got, want)
	}
	if got, want := conn.Peer(),
		(Hello{Version, "job", "b", b.Addr(), b.process, KindControl, "test", "digest", 0, level, ""}); got != want {
		t.Errorf("the caller saw %+v, want %+v", got, want)
	}
	if _, ok := conn.Unwrap().(*net.TCPConn); !ok {
		t.Errorf("below lies a %T", conn.Unwrap())
	}
}

func TestWrongPeersAreRefusedOnBothSides(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*Options)
		want   Reason
	}{
		"job":       {func(o *Options) { o.Job = "other" }, ReasonJob},
		"duplicate": {func(o *Options) { o.Instance = "a" }, ReasonDuplicate},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := start(t, "a", nil), start(t, "b", test.change)
			_, err := dial(t, b, a)
			wantRefusal(t, err, test.want)
			a.wantRefused(t, test.want)
		})
	}
}

func TestCallingOneselfIsTold(t *testing.T) {
	a := start(t, "a", nil)
	_, err := dial(t, a, a)
	wantRefusal(t, err, ReasonSelf)
}

// Where the address follows from the id, two instances of one id say the same of themselves.
func TestATwinIsNotTakenForOneself(t *testing.T) {
	same := func(o *Options) { o.Advertise = "127.0.0.1:7000" }
	a, twin := start(t, "a", same), start(t, "a", same)
	_, err := twin.Dial(t.Context(), a.listener.Addr().String(), KindControl, 0)
	wantRefusal(t, err, ReasonDuplicate)
	a.wantRefused(t, ReasonDuplicate)
}

func TestUnservedKindIsRefused(t *testing.T) {
	a, b := start(t, "a", nil), start(t, "b", nil)
	b.Handle(KindControl, nil)
	_, err := dial(t, a, b)
	wantRefusal(t, err, ReasonKind)
	b.wantRefused(t, ReasonKind)
}

func TestAnIdHasOneAddressAtATime(t *testing.T) {
	a, first, second := start(t, "a", nil), start(t, "b", nil), start(t, "b", nil)
	conn, err := dial(t, first, a)
	if err != nil {
		t.Fatal(err)
	}
	echoes(t, conn)
	_, err = dial(t, second, a)
	wantRefusal(t, err, ReasonInUse)
	a.wantRefused(t, ReasonInUse)
	conn.Close() // the first is gone: the second may take its place
	deadline := time.Now().Add(patience)
	for {
		if _, err = dial(t, second, a); err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

func TestConnectionsAreBounded(t *testing.T) {
	a, b := start(t, "a", func(o *Options) { o.MaxConnections = 1 }), start(t, "b", nil)
	conn, err := dial(t, b, a)
	if err != nil {
		t.Fatal(err)
	}
	_, err = dial(t, b, a)
	wantRefusal(t, err, ReasonConnections)
	a.wantRefused(t, ReasonConnections)
	echoes(t, conn)
}

func TestHalfOpenConnectionsMakeWay(t *testing.T) {
	a, b := start(t, "a", func(o *Options) { o.MaxHandshakes, o.HandshakeTimeout = 4, time.Minute }), start(t, "b", nil)
	before, err := dial(t, b, a)
	if err != nil {
		t.Fatal(err)
	}
	const strangers = 100
	for range strangers {
		stranger, err := net.Dial("tcp", a.Addr())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { stranger.Close() })
	}
	for range strangers - 4 {
		a.wantRefused(t, ReasonHandshakes)
	}
	if _, err := dial(t, b, a); err != nil {
		t.Errorf("an honest caller among half-open ones: %v", err)
	}
	a.wantRefused(t, ReasonHandshakes)
	echoes(t, before)
}

func TestSlowHandshakeIsEnded(t *testing.T) {
	a := start(t, "a", func(o *Options) { o.HandshakeTimeout = 20 * time.Millisecond })
	stranger, err := net.Dial("tcp", a.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Close()
	a.wantRefused(t, ReasonTimeout)
	if err := stranger.SetReadDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	if _, err := stranger.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection was left open")
	}
}

func TestSilentPeerDoesNotHoldTheCaller(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	a := start(t, "a", func(o *Options) { o.HandshakeTimeout = 20 * time.Millisecond })
	if _, err := a.Dial(t.Context(), silent.Addr().String(), KindControl, 0); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("error %v, want a deadline", err)
	}
	b := start(t, "b", func(o *Options) { o.HandshakeTimeout = time.Minute })
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := b.Dial(ctx, silent.Addr().String(), KindControl, 0); err == nil {
		t.Error("a silent peer answered")
	}
}

func TestForeignBytesAreRefused(t *testing.T) {
	frame, _ := encode(Hello{Job: "job", Instance: "b", Address: "x:1", Process: "p", Kind: KindControl})
	huge := append([]byte(nil), frame...)
	copy(huge[headerSize-4:], []byte{0x7f, 0xff, 0xff, 0xff})
	next := append([]byte(nil), frame...)
	next[len(magic)+1]--
	for name, test := range map[string]struct {
		sent []byte
		want Reason
	}{
		"http":    {[]byte("GET / HTTP/1.1\r\nHost: weir\r\n\r\n"), ReasonHello},
		"2 GiB":   {huge, ReasonHello},
		"version": {next, ReasonVersion},
	} {
		t.Run(name, func(t *testing.T) {
			a := start(t, "a", nil)
			conn, err := net.Dial("tcp", a.Addr())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := conn.Write(test.sent); err != nil {
				t.Fatal(err)
			}
			a.wantRefused(t, test.want)
			if err := conn.SetReadDeadline(time.Now().Add(patience)); err != nil {
				t.Fatal(err)
			}
			answer, _ := io.ReadAll(conn)
			if told := bytes.Contains(answer, fmt.Appendf(nil, "speaks version %d of the protocol between instances, "+
				"this one %d: run the same version", Version-1, Version)); told != (test.want == ReasonVersion) {
				t.Errorf("answer %q", answer)
			}
		})
	}
}

// TestAPeerOfAnotherVersionIsTold: the caller says so too, whichever of the two is the older one.
func TestAPeerOfAnotherVersionIsTold(t *testing.T) {
	old, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	go func() {
		conn, err := old.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		_, _ = conn.Write(append([]byte(magic), 0, 1, 0, 0, 0, 0))
		_, _ = io.Copy(io.Discard, conn)
	}()
	a := start(t, "a", nil)
	_, err = a.Dial(t.Context(), old.Addr().String(), KindControl, 0)
	wantRefusal(t, err, ReasonVersion)
	if want := fmt.Sprintf("it speaks version 1 of the protocol between instances, this one %d", Version); err == nil ||
		!strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want %q", err, want)
	}
}

// The levels are those that the releases announce.
func TestOnlyTheLastReleaseMayJoin(t *testing.T) {
	for release, level := range map[string]int{"0.1.0": 0, "0.7.0": 9, "1.0.0-rc.1": 11, "1.0.0-rc.2": 12} {
		hello := Hello{Job: "job", Instance: "b", Address: "x:1", Process: "p", Kind: KindControl, Level: level}
		for side, shake := range map[string]func(*testing.T, testNode, Hello) error{"calls": callAs, "answers": answerAs} {
			t.Run(release+" "+side, func(t *testing.T) {
				err := shake(t, start(t, "a", nil), hello)
				if release == "1.0.0-rc.2" {
					if err != nil {
						t.Fatal(err)
					}
					return
				}
				wantRefusal(t, err, ReasonVersion)
				for _, want := range []string{`instance "b" runs`, "stop all instances", "roll to 1.0.0-rc.2 first"} {
					if !strings.Contains(fmt.Sprint(err), want) {
						t.Errorf("error %v, want %q", err, want)
					}
				}
			})
		}
	}
}

// callAs sends a hello to n, and returns the error that the caller reads.
func callAs(t *testing.T, n testNode, hello Hello) error {
	conn, err := net.Dial("tcp", n.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	frame, _ := encode(hello)
	_, _ = conn.Write(frame) // readAnswer reports a broken connection
	_, err = readAnswer(conn)
	return err
}

// answerAs lets n call a peer that accepts it with a hello, and returns the error of n.
func answerAs(t *testing.T, n testNode, hello Hello) error {
	own, other := net.Pipe()
	defer own.Close()
	go func() {
		frame, _ := encode(answer{Hello: &hello})
		if _, err := readHello(other); err == nil {
			_, _ = other.Write(frame) // introduce reports a broken connection
		}
	}()
	_, err := n.introduce(t.Context(), own, n.hello(KindControl, 0))
	return err
}

// TestAConnectionIsRefusedAfterItsHandshake counts and ends it, once, on the side that does not want it.
func TestAConnectionIsRefusedAfterItsHandshake(t *testing.T) {
	a, b := start(t, "a", nil), start(t, "b", nil)
	a.Handle(KindControl, func(c *Conn) {
		c.Refuse(ReasonFrame, errors.New("a frame of 2 GB"))
		c.Refuse(ReasonFrame, errors.New("the same"))
		c.Close()
	})
	conn, err := dial(t, b, a)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the connection goes on: %v", err)
	}
	a.wantRefused(t, ReasonFrame)
	conn.Refuse(ReasonAttempt, errors.New("of another attempt"))
	b.wantRefused(t, ReasonAttempt)
	select {
	case r := <-a.refused:
		t.Errorf("refused again, for %q", r)
	default:
	}
}

func TestPlaintextIsForLoopback(t *testing.T) {
	opts := Options{Listen: "0.0.0.0:0", Job: "job", Instance: "a"}
	if _, err := Listen(opts); !errors.Is(err, errLoopbackOnly) {
		t.Errorf("listening everywhere without TLS: %v", err)
	}
	a := start(t, "a", nil)
	if _, err := a.Dial(t.Context(), "192.0.2.1:1", KindRaft, 0); !errors.Is(err, errLoopbackOnly) {
		t.Errorf("dialling elsewhere without TLS: %v", err)
	}
	opts.Plaintext = true
	n, err := Listen(opts)
	if err != nil {
		t.Fatalf("plaintext that is wanted: %v", err)
	}
	n.Close()
}

func TestServeEndsWithItsConnections(t *testing.T) {
	a := start(t, "a", nil)
	b, err := Listen(Options{Listen: "127.0.0.1:0", Job: "job", Instance: "b"})
	if err != nil {
		t.Fatal(err)
	}
	entered, left := make(chan struct{}), make(chan struct{})
	b.Handle(KindControl, func(c *Conn) {
		close(entered)
		_, _ = io.Copy(io.Discard, c)
		close(left)
	})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- b.Serve(ctx) }()
	if _, err := dial(t, a, testNode{b, nil}); err != nil {
		t.Fatal(err)
	}
	<-entered
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
	select {
	case <-left:
	default:
		t.Error("Serve did not wait for the handler")
	}
}

func secured(files *TLS) func(*Options) { return func(o *Options) { o.TLS = files } }

// TLS says goodbye before it closes, and waits five seconds for a peer that does not read.
func TestPeersThatDoNotReadDoNotHoldTheEnd(t *testing.T) {
	ca := newAuthority(t)
	caller := start(t, "a", secured(ca.issue("a", "weir")))
	called, err := Listen(Options{Listen: "127.0.0.1:0", Job: "job", Instance: "b", TLS: ca.issue("b", "weir")})
	if err != nil {
		t.Fatal(err)
	}
	full := make(chan struct{})
	called.Handle(KindControl, func(c *Conn) {
		// Below TLS, which says nothing more after a write that failed.
		raw := c.raw.(*net.TCPConn)
		_ = raw.SetWriteBuffer(4 << 10) // and it does not grow any more
		_ = raw.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
		for err := error(nil); err == nil; {
			_, err = raw.Write(make([]byte, 1<<20))
		}
		full <- struct{}{}
		_, _ = io.Copy(io.Discard, c)
	})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- called.Serve(ctx) }()
	const peers = 3
	for range peers {
		if _, err := dial(t, caller, testNode{called, nil}); err != nil {
			t.Fatal(err)
		}
		<-full
	}
	begun := time.Now()
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
	if took := time.Since(begun); took > 4*time.Second {
		t.Errorf("the end of %d connections took %v", peers, took)
	}
}

func TestCertificateWithTheRoleIsLetIn(t *testing.T) {
	ca := newAuthority(t)
	a, b := start(t, "a", secured(ca.issue("a", "weir"))), start(t, "b", secured(ca.issue("b", "weir")))
	conn, err := dial(t, a, b)
	if err != nil {
		t.Fatal(err)
	}
	echoes(t, conn)
}

func TestOtherCertificatesAreRefused(t *testing.T) {
	ca, other := newAuthority(t), newAuthority(t)
	served := start(t, "a", secured(ca.issue("a", "weir")))
	strangerToCA := other.issue("b", "weir")
	strangerToCA.CA = ca.issue("unused", "weir").CA
	noRole := ca.issue("b", "web.example")
	noRole.Role = "web.example" // what its own side asks is not what the other's does
	for name, files := range map[string]*TLS{
		"another authority": strangerToCA,
		"no role":           noRole,
		"server only":       ca.issue("c", "weir", x509.ExtKeyUsageServerAuth),
		"plaintext":         nil,
	} {
		t.Run(name, func(t *testing.T) {
			caller := start(t, "b", secured(files))
			if _, err := dial(t, caller, served); err == nil {
				t.Error("the caller was let in")
			}
			served.wantRefused(t, ReasonTLS)
		})
	}
}

func TestTheCallerAsksForTheRoleToo(t *testing.T) {
	ca := newAuthority(t)
	files := ca.issue("a", "web.example")
	files.Role = "web.example"
	called, caller := start(t, "a", secured(files)), start(t, "b", secured(ca.issue("b", "weir")))
	_, err := dial(t, caller, called)
	var name x509.HostnameError
	if !errors.As(err, &name) {
		t.Errorf("error %v, want one of the name", err)
	}
}

func TestOwnCertificateMustHaveTheRole(t *testing.T) {
	files := newAuthority(t).issue("a", "web.example")
	if _, err := Listen(Options{Listen: "127.0.0.1:0", Job: "job", Instance: "a", TLS: files}); err == nil ||
		!strings.Contains(err.Error(), `"weir"`) {
		t.Errorf("error %v, want one that names the role", err)
	}
}

func TestCertificatesAreReadAgain(t *testing.T) {
	ca, next := newAuthority(t), newAuthority(t)
	files := ca.issue("a", "weir")
	a, b := start(t, "a", secured(files)), start(t, "b", secured(next.issue("b", "weir")))
	if _, err := dial(t, b, a); err == nil {
		t.Fatal("another authority was let in")
	}
	replace := func(to *TLS) {
		for from, into := range map[string]string{to.Cert: files.Cert, to.Key: files.Key, to.CA: files.CA} {
			content, err := os.ReadFile(from)
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(into, append(content, '\n'), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	replace(next.issue("a2", "weir"))
	conn, err := dial(t, b, a)
	if err != nil {
		t.Fatalf("after the change of certificates: %v", err)
	}
	echoes(t, conn)
	if err := os.WriteFile(files.Cert, []byte("half a fi"), 0o600); err != nil {
		t.Fatal(err)
	}
	if conn, err = dial(t, b, a); err != nil {
		t.Fatalf("while a file is broken: %v", err)
	}
	echoes(t, conn)
}
