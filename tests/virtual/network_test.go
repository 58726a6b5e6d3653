package virtual

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got the error %v, want %v", got, want)
	}
}

func connect(t *testing.T, from, to *Network) (client, server net.Conn) {
	l, err := to.Listen(t.Context(), "tcp", "127.0.0.1:0")
	wantError(t, err, nil)
	client, err = from.Dial(t.Context(), "tcp", l.Addr().String())
	wantError(t, err, nil)
	server, err = l.Accept()
	wantError(t, err, nil)
	return client, server
}

func TestAReadEndsAtItsLatestDeadline(t *testing.T) {
	Test(t, func(t *testing.T) {
		n := NewProcess(t)
		client, _ := connect(t, n, n)
		wantError(t, client.SetDeadline(Start.Add(time.Minute)), nil)
		time.AfterFunc(time.Second, func() { _ = client.SetDeadline(Start.Add(time.Hour)) })
		_, err := client.Read(make([]byte, 1))
		wantError(t, err, os.ErrDeadlineExceeded)
		if waited := time.Since(Start); waited != time.Hour {
			t.Errorf("the read has ended after %v", waited)
		}
	})
}

func TestAnUnpluggedProcessLosesItsSockets(t *testing.T) {
	Test(t, func(t *testing.T) {
		n, process := NewProcess(t), NewProcess(t)
		client, server := connect(t, n, process)
		address := server.LocalAddr().String()
		_, err := n.Listen(t.Context(), "tcp", address)
		wantError(t, err, syscall.EADDRINUSE)
		_, err = server.Write([]byte("sent"))
		wantError(t, err, nil)

		process.Unplug()
		if got, err := io.ReadAll(client); err != nil || string(got) != "sent" {
			t.Errorf("the client has read %q: %v", got, err)
		}
		_, err = n.Dial(t.Context(), "tcp", address)
		wantError(t, err, syscall.ECONNREFUSED)
		_, err = n.Listen(t.Context(), "tcp", address)
		wantError(t, err, nil)
		_, err = process.Dial(t.Context(), "tcp", address)
		wantError(t, err, syscall.ENETDOWN)
	})
}
