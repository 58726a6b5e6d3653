package cli

import (
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/ports"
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
	if status, _, errOut := weir(t, "handover", "--address", address); status != exitFailed ||
		!strings.Contains(errOut, "http.token") {
		t.Errorf("without the token: status %d, %s", status, errOut)
	}
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	hook := exec.Command(exe, "handover")
	hook.Env = []string{
		asCommand + "=1", listenVariable + "=" + strings.TrimPrefix(address, "http://"), tokenVariable + "=" + token,
	}
	if out, err := hook.CombinedOutput(); err != nil ||
		!strings.Contains(string(out), "the last checkpoint is committed") {
		t.Fatalf("%v: %s", err, out)
	}
	r.await("an idle instance", func(s jobstatus.Status) bool {
		return s.State == jobstatus.Draining && len(s.Transactions) == 0
	})
	r.wantOK("/healthz")
	r.wantOK("/api/v1/handover")
	if err := r.instance.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if status := r.ended(20 * time.Second); status != exitFine {
		t.Errorf("status %d\n%s", status, r.logged())
	}
}

func TestAFailedHandoverLingersToo(t *testing.T) {
	const linger = 200 * time.Millisecond
	began := time.Now()
	status, _, errOut := weir(t, "handover", "--address", ports.Free(t), "--linger", linger.String())
	if took := time.Since(began); status != exitFailed || took < linger {
		t.Errorf("status %d after %v: %s", status, took, errOut)
	}
}

// TestAnInstanceIsHealthyWithoutItsService is what lets a native sidecar start before the service.
func TestAnInstanceIsHealthyWithoutItsService(t *testing.T) {
	r := newRig(t)
	r.start("run", r.file(`aggregate: {count: count()}`, `call: {url: "http://`+ports.Free(t)+`"}`, `, format: int64`, ``))
	r.await("an outage", func(s jobstatus.Status) bool { return len(s.Services) > 0 && len(s.Services[0].Outages) > 0 })
	r.wantOK("/healthz")
}

func (r *rig) wantOK(path string) {
	r.t.Helper()
	address, err := r.address()
	if err != nil {
		r.t.Fatal(err)
	}
	resp, err := r.client.Get(address + path)
	if err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusOK {
		r.t.Errorf("%s: %v, %v", path, resp, err)
	}
}
