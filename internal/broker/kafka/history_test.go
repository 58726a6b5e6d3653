package kafka

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/IBM/sarama"
)

func TestATimeoutReplacesTheSilentConnectionsOfAllClients(t *testing.T) {
	fake, c := open(t, 1)
	other, err := New(Options{Brokers: fake.ListenAddrs(), History: c.conns.history})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()

	use := func(p Purpose) *Conn {
		conn, err := CallConn(t.Context(), other, p, c.Brokers()[0], func(conn *Conn) (*Conn, error) {
			_, err := conn.versions()
			return conn, err
		})
		if err != nil {
			t.Fatal(err)
		}
		return conn
	}
	timeOut := func(p Purpose) {
		_, err := Call(t.Context(), c, p, c.Brokers()[0], func(*sarama.Broker) (*sarama.MetadataResponse, error) {
			return nil, os.ErrDeadlineExceeded
		})
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal(err)
		}
	}

	idle, busy := use(Ledger), use(Produce)
	idle.activity.answered.Store(new(time.Now().Add(-time.Minute)))
	busy.activity.answered.Store(new(time.Now().Add(-time.Minute)))
	busy.activity.begin()

	timeOut(Ends)
	if idle.suspect() {
		t.Error("the timeout of a new connection affects an old one")
	}

	timeOut(Control)
	if use(Ledger) == idle {
		t.Error("the idle connection stays")
	}
	if use(Produce) != busy {
		t.Error("a request in flight was interrupted")
	}
}
