package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
)

// TestStateCommands inspects the state of a running job and a stopped one: through Kafka, over
// HTTP, and offline.
func TestStateCommands(t *testing.T) {
	r, file := ranOnce(t)
	must := func(status int, says string, args ...string) string {
		t.Helper()
		got, out, errOut := weir(t, append([]string{"state"}, args...)...)
		if got != status || !strings.Contains(out+errOut, says) {
			t.Fatalf("weir state %s: status %d, want %d with %q:\n%s%s", strings.Join(args, " "), got, status, says, out, errOut)
		}
		return out
	}
	const ten = `"operator":"count","key":"k3","value":{"count":10}}`
	must(exitFine, ten, "get", file, "count", "k3")
	must(exitFine, ten, "get", "-f", file, "count", "azM=", "--base64")
	must(exitFailed, `operator count keeps nothing for key "k77" in checkpoint`, "get", file, "count", "k77")
	must(exitUsage, "did you mean count?", "get", file, "counts", "k3")
	must(exitUsage, "did you mean count?", "dump", file, "--operator", "count,counts")
	must(exitUsage, "which operator and key?", "get", file, "count")
	if out := must(exitFailed, `key "k77"`, "get", "-f", file, "count", "k4", "k77",
		"k3"); !strings.HasSuffix(out, ten+"\n") || strings.Count(out, "\n") != 2 {
		t.Errorf("two keys with state and one without:\n%s", out)
	}
	must(exitUsage, "exclude each other", "get", file, "count", "k3", "--savepoint=v1", "--checkpoint=1")
	must(exitDecide, "the store has no checkpoint 99999", "dump", file, "--checkpoint=99999")
	must(exitDecide, "there is no savepoint v1", "dump", file, "--savepoint=v1")
	if status, _, errOut := weir(t, "savepoint", "create", file, "v1"); status != exitFine {
		t.Fatal(errOut)
	}

	r.start("run", file)
	r.produce(100)
	r.awaitCopies()
	r.running()
	for _, args := range [][]string{{}, {"--operator=count"}, {"--savepoint=v1"}} {
		out := must(exitFine, "", append([]string{"dump", file}, args...)...)
		count := 20
		if strings.Contains(fmt.Sprint(args), "v1") {
			count = 10
		}
		if n := strings.Count(out, fmt.Sprintf(`"value":{"count":%d}}`+"\n", count)); n != 10 ||
			strings.Count(out, "\n") != 10 {
			t.Errorf("weir state dump %v has %d keys with %d, want 10:\n%s", args, n, count, out)
		}
	}
	r.asks("count/k3", http.StatusOK, `"value":{"count":20}}`)
	r.asks("count/k%33", http.StatusOK, `"value":{"count":20}}`)
	r.asks("cuont/k3", http.StatusNotFound, string(admin.UnknownOperator))
	r.asks("count/%2Fk3", http.StatusNotFound, `\"/k3\"`)
	if err := r.instance.Stop(20 * time.Second); err != nil {
		t.Error(err)
	}
}

// asks waits until the job answers about its state as wanted.
func (r *rig) asks(what string, status int, says string) {
	r.t.Helper()
	r.kafka.Until("an answer for "+what, func(ctx context.Context) error {
		address, err := r.address()
		if err != nil {
			return err
		}
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, address+"/api/v1/state/"+what, nil)
		if err != nil {
			return err
		}
		resp, err := r.client.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if err == nil && (resp.StatusCode != status || !strings.Contains(string(text), says)) {
			err = fmt.Errorf("%s: %s", resp.Status, text)
		}
		return err
	})
}

// TestABrokenConnectionIsNoClosedOutput, though both have the same code.
func TestABrokenConnectionIsNoClosedOutput(t *testing.T) {
	s := new(stateCommand)
	if err := s.verdict(fmt.Errorf("broker a: %w", syscall.EPIPE)); err == nil {
		t.Error("a broken connection passes for an output that nobody reads")
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	r.Close()
	if _, err := (stdout{w}).Write([]byte("x")); s.verdict(err) != nil || err == nil {
		t.Errorf("an output that nobody reads: %v", err)
	}
}
