package cli

import (
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
)

// TestHandoverAsAPreStopHook runs the command as Kubernetes does: without a shell or arguments, and
// with the variables of the container.
func TestHandoverAsAPreStopHook(t *testing.T) {
	const token = "0123456789abcdef"
	r := newRig(t)
	r.produce(100)
	r.start("run", r.file(`http: {`, `http: {token: `+token+`, `))
	r.awaitCopies()
	address, err := r.address()
	if err != nil {
		t.Fatal(err)
	}
	if status, _, errOut := weir(t, "handover", "--address", address); status != exitFailed || !strings.Contains(errOut, "http.token") {
		t.Errorf("without the token: status %d, %s", status, errOut)
	}
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	hook := exec.Command(exe, "handover")
	hook.Env = []string{asCommand + "=1", listenVariable + "=" + strings.TrimPrefix(address, "http://"), tokenVariable + "=" + token}
	if out, err := hook.CombinedOutput(); err != nil || !strings.Contains(string(out), "the last checkpoint is committed") {
		t.Fatalf("%v: %s", err, out)
	}
	r.await("an idle instance", func(s admin.Status) bool { return s.State == admin.Draining && len(s.Transactions) == 0 })
	for _, path := range []string{"/healthz", "/api/v1/handover"} {
		resp, err := r.client.Get(address + path)
		if err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusOK {
			t.Errorf("%s after the handover: %v, %v", path, resp, err)
		}
	}
	if err := r.instance.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if status := r.ended(20 * time.Second); status != exitFine {
		t.Errorf("status %d\n%s", status, r.logged())
	}
}
