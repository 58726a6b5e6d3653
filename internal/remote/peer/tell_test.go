package peer

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
)

func TestACallerThatHangsUpIsNoWarningUnlessItIsRefused(t *testing.T) {
	for err, warns := range map[error]bool{
		io.EOF: false, syscall.ECONNRESET: false, syscall.EPIPE: false,
		errors.Join(refuse(ReasonJob, "another job"), syscall.EPIPE): true,
	} {
		var out strings.Builder
		n := &Node{opts: Options{Logger: slog.New(slog.NewTextHandler(&out, nil)), Refused: func(Reason) {}}}
		conn, _ := net.Pipe()
		n.tell(conn, "", err)
		if got := strings.Contains(out.String(), "level=WARN"); got != warns {
			t.Errorf("%v logs %q", err, out.String())
		}
	}
}
