package kafka

import (
	"context"
	"net"
	"strings"
	"syscall"
	"testing"
)

func TestOnlyADenialIsBlamedOnAnACL(t *testing.T) {
	denied := &Error{Op: "read the settings", Code: ErrTopicDenied}
	reset := &brokerError{"k1:9092", syscall.ECONNRESET}
	for err, blamed := range map[error]bool{denied: true, nil: false, context.DeadlineExceeded: false, reset: false} {
		if got := WhyNoSettings(err); strings.Contains(got, "ACL") != blamed {
			t.Errorf("%v is explained as %q", err, got)
		}
	}
}

func TestAnErrorNamesItsBrokerOnce(t *testing.T) {
	addr := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9092}
	err := &brokerError{addr.String(), &net.OpError{Op: "dial", Net: "tcp", Addr: addr, Err: syscall.ECONNREFUSED}}
	if got, want := err.Error(), "broker 127.0.0.1:9092: dial tcp: connection refused"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
