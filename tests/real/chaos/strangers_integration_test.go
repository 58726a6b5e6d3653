//go:build integration

package chaos

import (
	"bufio"
	"context"
	"crypto/tls"
	byteorder "encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/certs"
)

// secured gives the instances certificates, weir-9 one that is as good, and intruder one of the
// same authority without the role.
func secured(t *testing.T) func(*pipeline) {
	return func(p *pipeline) {
		p.Certs = filepath.Join(t.TempDir(), "certs")
		for role, names := range map[string][]string{
			certs.DefaultRole: {"weir-0", "weir-1", "weir-2", "weir-9"}, "billing": {"intruder"},
		} {
			if _, _, err := certs.Make(certs.Options{
				Dir: p.Certs, Names: names, Role: role, Life: time.Hour, Now: time.Now(),
			}); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// get reads a document of an instance.
func (m *member) get(ctx context.Context, path string, read func(io.Reader) error) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+m.http+path, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return read(resp.Body)
}

// taken is what an instance takes up of its machine, and whom it has refused so far.
type taken struct {
	goroutines, files, memory float64
	refused                   map[peer.Reason]float64
}

func (m *member) takes(ctx context.Context) (n taken, err error) {
	n.refused = map[peer.Reason]float64{}
	return n, m.get(ctx, "/metrics", func(r io.Reader) error {
		for lines := bufio.NewScanner(r); ; {
			if !lines.Scan() {
				return lines.Err()
			}
			name, text, _ := strings.Cut(lines.Text(), " ")
			value, _ := strconv.ParseFloat(text, 64)
			switch reason, refusal := strings.CutPrefix(name, `weir_peer_refused_total{reason="`); {
			case refusal:
				n.refused[peer.Reason(strings.TrimSuffix(reason, `"}`))] = value
			case name == "go_goroutines":
				n.goroutines = value
			case name == "process_open_fds":
				n.files = value
			case name == "process_resident_memory_bytes":
				n.memory = value
			}
		}
	})
}

// watched looks at what an instance takes while what goes on, and returns the most of it.
func (b *bed) watched(m *member, what func()) taken {
	b.t.Helper()
	over, result := make(chan struct{}), make(chan taken, 1)
	go func() {
		var most taken
		defer func() { result <- most }()
		for last := false; !last; {
			select {
			case <-over:
				last = true
			case <-time.After(50 * time.Millisecond):
			}
			n, err := m.takes(b.t.Context())
			if err != nil {
				b.t.Error(err)
			}
			most = taken{max(most.goroutines, n.goroutines), max(most.files, n.files), max(most.memory, n.memory), n.refused}
		}
	}()
	defer close(over)
	what()
	over <- struct{}{}
	return <-result
}

// attack does something to an instance under load. The job must go on committing in the same
// attempt, the instance must refuse as many for each reason, and take up no more than it may.
func (b *bed) attack(l *ledger, m *member, name string, most taken, what func()) {
	b.t.Helper()
	before, err := m.takes(b.t.Context())
	b.must(err)
	was, began := l.last(), time.Now()
	n := b.watched(m, func() {
		what()
		b.awaitCommit(name)
	})
	b.t.Logf("%s: in %v at most %.0f goroutines (%.0f before), %.0f files (%.0f), %.0f MiB (%.0f); %d commits, "+
		"at most %v between two; refused %v",
		name, time.Since(began).Round(time.Millisecond), n.goroutines, before.goroutines, n.files, before.files,
		n.memory/(1<<20), before.memory/(1<<20),
		l.last().Checkpoint-was.Checkpoint, l.longestGap(began).Round(time.Millisecond), n.refused)
	if now := l.last(); now.Attempt != was.Attempt {
		b.t.Errorf("%s: attempt %d has become %d", name, was.Attempt, now.Attempt)
	}
	if n.goroutines > before.goroutines+most.goroutines || n.files > before.files+most.files ||
		n.memory > before.memory+most.memory {
		b.t.Errorf("%s: %.0f goroutines, %.0f files or %.0f bytes more are too many",
			name, most.goroutines, most.files, most.memory)
	}
	for reason, least := range most.refused {
		if got := n.refused[reason] - before.refused[reason]; got < least {
			b.t.Errorf("%s: %.0f refused for %s, want %.0f", name, got, reason, least)
		}
	}
}

// hangUp waits until the other side has ended a connection on which it was sent something.
func hangUp(conn net.Conn, sent []byte) error {
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(recovery)); err != nil {
		return err
	}
	for {
		if _, err := conn.Write(sent); err != nil {
			return stillOpen(err)
		}
		if len(sent) < 1<<20 { // no more is asked for than the end
			_, err := io.Copy(io.Discard, conn)
			return stillOpen(err)
		}
	}
}

// stillOpen is an error where the deadline, and not the other side, ended a connection.
func stillOpen(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("the connection was left open: %w", err)
	}
	return nil
}

// stranger is a port of its own with the certificate of a name.
func (b *bed) stranger(name string) *peer.Node {
	b.t.Helper()
	file := func(end string) string { return filepath.Join(b.Certs, end) }
	port, err := peer.Listen(peer.Options{
		Listen: "127.0.0.1:0", Job: b.Job, Instance: name, Build: "test",
		TLS: &peer.TLS{Cert: file(name + ".crt"), Key: file(name + ".key"), CA: file("ca.crt")},
	})
	b.must(err)
	b.t.Cleanup(func() { _ = port.Close() })
	return port
}

// withoutRole connects with a good chain and no role.
func (b *bed) withoutRole(address string) {
	b.t.Helper()
	pair, err := tls.LoadX509KeyPair(filepath.Join(b.Certs, "intruder.crt"), filepath.Join(b.Certs, "intruder.key"))
	b.must(err)
	conn, err := tls.Dial("tcp", address, &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true,
	})
	b.must(err) // a client of TLS 1.3 is done before the server has looked at its certificate
	b.must(hangUp(conn, []byte("weir")))
}

// sendHuge sends the header of a frame of 2 GiB as the first of a connection of each kind, and
// calls of Raft after a good beginning.
func (b *bed) sendHuge(m *member, address string) {
	b.t.Helper()
	port := b.stranger("weir-9")
	var cluster admin.Cluster
	b.must(m.get(b.t.Context(), "/api/v1/cluster", func(r io.Reader) error { return json.NewDecoder(r).Decode(&cluster) }))
	header := byteorder.BigEndian.AppendUint32(nil, 2<<30)
	for _, kind := range []string{peer.KindExchange, peer.KindControl, peer.KindRaft, peer.KindJoin} {
		conn, err := port.Dial(b.t.Context(), address, kind, cluster.Attempt)
		b.must(err)
		b.must(hangUp(conn, header))
	}
	conn, err := port.Dial(b.t.Context(), address, peer.KindRaft, 0)
	b.must(err)
	_, err = conn.Write(preamble(cluster, m.id))
	b.must(err)
	welcome := make([]byte, 6) // the length of what follows, and ""
	_, err = io.ReadFull(conn, welcome)
	b.must(err)
	call := append(append(append([]byte{0, 0x81, 0xa7}, "Entries"...), 0x91, 0x81, 0xa4), "Data"...) // AppendEntries
	b.must(hangUp(conn, append(append(call, 0xdb, 0x7f, 0xff, 0xff, 0xff), make([]byte, 1<<20)...)))
}

// preamble begins a connection of Raft as weir-9.
func preamble(cluster admin.Cluster, to string) []byte {
	for _, s := range cluster.Servers {
		if s.Instance == to {
			to += "/" + s.Incarnation
		}
	}
	body := fmt.Appendf(nil, `{"cluster":%q,"from":"weir-9/x","to":%q}`, cluster.Cluster, to)
	return append(byteorder.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
}

// firstWords is what a client of TLS sends before it waits.
func firstWords(t *testing.T) []byte {
	t.Helper()
	client, server := net.Pipe()
	defer server.Close()
	go func() {
		defer client.Close()
		_ = tls.Client(client, &tls.Config{ServerName: certs.DefaultRole}).Handshake()
	}()
	words := make([]byte, 16<<10)
	n, err := server.Read(words)
	if err != nil {
		t.Fatal(err)
	}
	return words[:n]
}

// halfOpen opens n connections, of which every second is silent and the others stop within the
// handshake. All that the test may have open stay so; the oldest make way for the rest.
func (b *bed) halfOpen(address string, n int) {
	b.t.Helper()
	var limit syscall.Rlimit
	b.must(syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	room := int(min(limit.Cur, 1<<20)) - 500
	words := firstWords(b.t)
	var open []net.Conn
	for i := range n {
		if len(open) == room {
			_ = open[0].Close()
			open = open[1:]
		}
		conn, err := net.DialTimeout("tcp", address, recovery)
		b.must(err)
		open = append(open, conn)
		if i%2 == 1 {
			_, _ = conn.Write(words) // it may have made way already
		}
	}
	for _, conn := range open {
		b.must(hangUp(conn, nil))
	}
}

// TestStrangersAreRefused has peers without a certificate, without the role, with frames of 2 GiB,
// and with 10,000 half-open connections come to the coordinator of a job under load. The workers
// get the last two only in the long form.
func TestStrangersAreRefused(t *testing.T) {
	// An attempt must not end because of them. That it ends because two cores are too busy with
	// strangers, brokers and three instances to hear a heartbeat in half a second is another
	// matter.
	for _, timeout := range []string{"HEARTBEAT", "ELECTION", "LEASE", "MEMBER"} {
		t.Setenv("WEIR__CLUSTER__"+timeout+"_TIMEOUT", "3s")
	}
	t.Setenv("GOGC", "25") // what is in use is bounded, not what the collector leaves for later
	b := newBed(t, testrun.Number(t, "SEED", 1), several(t, 3), secured(t))
	l := b.ledger
	coordinator := b.with(jobstatus.RoleCoordinator)
	b.awaitCommit("start")
	b.resumed(l, 0, time.Now()) // the reader of the ledger has come as far
	few := taken{goroutines: 50, files: 50, memory: 64 << 20}
	for i, m := range b.members {
		address := b.Peers[i]
		few.refused = map[peer.Reason]float64{peer.ReasonTLS: 2}
		b.attack(l, m, m.id+", unauthenticated", few, func() {
			plain, err := net.Dial("tcp", address)
			b.must(err)
			b.must(hangUp(plain, []byte("GET / HTTP/1.1\r\n\r\n")))
			nobody, err := tls.Dial("tcp", address, &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true})
			b.must(err)
			b.must(hangUp(nobody, []byte("weir")))
		})
		few.refused = map[peer.Reason]float64{peer.ReasonTLS: 1}
		b.attack(l, m, m.id+", without the role", few, func() { b.withoutRole(address) })
		if m != coordinator && !testrun.Long() {
			continue
		}
		huge := taken{
			goroutines: 50, files: 50, memory: 256 << 20,
			refused: map[peer.Reason]float64{peer.ReasonAttempt: 1, peer.ReasonFrame: 3},
		}
		b.attack(l, m, m.id+", frames of 2 GiB", huge, func() { b.sendHuge(m, address) })
		const n = 10_000
		// Two goroutines for each handshake, and those that have ended and do not know yet.
		half := taken{
			goroutines: 1000, files: 400, memory: 128 << 20, refused: map[peer.Reason]float64{peer.ReasonHandshakes: n - 1000},
		}
		b.attack(l, m, m.id+", half-open", half, func() { b.halfOpen(address, n) })
	}
	b.judge()
}
