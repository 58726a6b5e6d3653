package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// endTxnFails lets the connection break at each EndTxn that picks says, while the switch that is returned is on.
func endTxnFails(r *rig, picks func(*kmsg.EndTxnRequest) bool) *atomic.Bool {
	on := new(atomic.Bool)
	r.fake.ControlKey(int16(kmsg.EndTxn), func(req kmsg.Request) (kmsg.Response, error, bool) {
		r.fake.KeepControl()
		if on.Load() && picks(req.(*kmsg.EndTxnRequest)) {
			return nil, errors.New("no answer"), true
		}
		return nil, nil, false
	})
	return on
}

func anyEnd(*kmsg.EndTxnRequest) bool    { return true }
func commits(e *kmsg.EndTxnRequest) bool { return e.Commit }
func stuck(s jobstatus.Status) bool      { return inPhase(s, "commit") && s.LastRetry != nil }
func inPhase(s jobstatus.Status, p string) bool {
	return len(s.Checkpoints.InProgress) > 0 && s.Checkpoints.InProgress[0].Phase == p
}

func TestAStopIsBounded(t *testing.T) {
	for name, c := range map[string]struct {
		fails func(*kmsg.EndTxnRequest) bool
		open  string
	}{
		"aborts what is open":       {commits, "its open transactions are aborted"},
		"cannot even abort in time": {anyEnd, "could not be aborted"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			fails := endTxnFails(r, c.fails)
			file := r.file()
			r.produce(100)
			r.start("run", file, "--shutdown-timeout", "6s")
			r.awaitCopies()
			fails.Store(true)
			r.produce(100)
			r.await("a commit that is stuck", stuck)
			begin := time.Now()
			if err := r.instance.Signal(syscall.SIGTERM); err != nil {
				t.Fatal(err)
			}
			status := r.ended(20 * time.Second)
			if took := time.Since(begin); status != exitUndrained || took > 15*time.Second {
				t.Errorf("status %d after %v", status, took)
			}
			log := r.logged()
			for _, want := range []string{
				"in phase commit", "nothing is lost: the next start resumes from checkpoint ", "shutdown_timeout (6s)", c.open,
			} {
				if !strings.Contains(log, want) {
					t.Errorf("%q is missing in\n%s", want, log)
				}
			}
			fails.Store(false)
			if name == "aborts what is open" {
				r.kafka.Settled(r.job + "-copies") // without another start
			}
			r.start("run", file)
			r.awaitCopies()
			if err := r.instance.Stop(20 * time.Second); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestASecondSignalEndsAtOnce(t *testing.T) {
	r := newRig(t)
	fails := endTxnFails(r, anyEnd)
	r.produce(100)
	r.start("run", r.file())
	r.awaitCopies()
	fails.Store(true)
	r.await("a commit that is stuck", stuck)
	if err := r.instance.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	r.await("the stop under way", func(s jobstatus.Status) bool { return s.State == jobstatus.Draining })
	begin := time.Now()
	r.kafka.Until("a signal after repeatWindow", func(context.Context) error {
		if strings.Contains(r.logged(), "second signal") {
			return nil
		}
		return errors.Join(errors.New("the process still drains"), r.instance.Signal(syscall.SIGTERM))
	})
	status := r.ended(20 * time.Second)
	if took := time.Since(begin); status != exitUndrained || took > 15*time.Second {
		t.Errorf("status %d after %v\n%s", status, took, r.logged())
	}
}

// TestStopTellsOfAnEndWithoutTheLastCheckpoint has weir stop end a job that cannot commit any more,
// and one that is killed meanwhile.
func TestStopTellsOfAnEndWithoutTheLastCheckpoint(t *testing.T) {
	for name, c := range map[string]struct {
		within, text string
		kill         bool
	}{
		"not committed in time": {"2s", "has ended without a graceful shutdown: stopped without a final checkpoint", false},
		"killed":                {"1m", "did not report whether its last checkpoint is committed", true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			fails := endTxnFails(r, commits)
			file := r.file()
			r.produce(100)
			r.start("run", file, "--shutdown-timeout", c.within)
			r.awaitCopies()
			fails.Store(true)
			r.produce(100)
			r.await("a commit that is stuck", stuck)
			address, err := r.address()
			if err != nil {
				t.Fatal(err)
			}
			var status int
			var out, errOut strings.Builder
			var requests atomic.Int64
			ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GetConn: func(string) { requests.Add(1) }})
			stopped := make(chan struct{})
			go func() {
				defer close(stopped)
				status = Run(ctx, Program{}, []string{"stop", file, "--address", address}, &out, &errOut)
			}()
			if c.kill {
				r.await("a job that stops", func(s jobstatus.Status) bool { return s.State == jobstatus.Draining })

				// The job drains before it responds. A further request shows that the command has the response.
				before := requests.Load()
				r.await("the command's next request", func(jobstatus.Status) bool { return requests.Load() > before })
				if err := r.instance.Kill(); err != nil {
					t.Error(err)
				}
			}
			<-stopped
			if status != exitUndrained || !strings.Contains(errOut.String(), c.text) || out.Len() > 0 {
				t.Errorf("status %d, %s%s", status, out.String(), errOut.String())
			}
		})
	}
}

// TestHTTPAnswersBeforeKafka starts against an address that takes connections and never answers.
func TestHTTPAnswersBeforeKafka(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	r := newRig(t)
	r.start("run", r.file(r.kafka.Brokers()[0], silent.Addr().String()))
	r.await("a status while connecting", func(s jobstatus.Status) bool {
		return s.State == jobstatus.Starting && strings.Contains(s.Reason, "connecting to Kafka at "+silent.Addr().String())
	})
	address, err := r.address()
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]struct {
		code int
		text string
	}{
		"/healthz": {http.StatusOK, "ok"},
		"/readyz":  {http.StatusServiceUnavailable, "connecting to Kafka"},
	} {
		resp, err := r.client.Get(address + path)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || resp.StatusCode != want.code || !strings.Contains(string(text), want.text) {
			t.Errorf("%s: %d %s (%v)", path, resp.StatusCode, text, err)
		}
	}
	if err := r.instance.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if status := r.ended(3 * time.Second); status != exitUndrained ||
		!strings.Contains(r.logged(), "before the job had connected") {
		t.Errorf("status %d\n%s", status, r.logged())
	}
}

// TestAJobWhoseLogIsClosedEndsBySIGPIPE has the reader of the log end after its first line.
func TestAJobWhoseLogIsClosedEndsBySIGPIPE(t *testing.T) {
	r := newRig(t)
	file := r.file()
	r.produce(100)
	ended := filepath.Join(r.dir, "status")
	r.startUnder([]string{
		"sh", "-c", `{ "$@" 2>&1; echo $? >"$0"; } | { read -r line; exec <&-; echo "$line"; }`, ended,
	}, "run", file)
	await(t, "the first line", func() bool { return strings.Contains(r.logged(), "\n") })
	if at, err := r.address(); err == nil {
		weir(t, "stop", file, "--address", at) // gives it something to say, if it had said everything before the reader went
	}
	if status := r.ended(60 * time.Second); status != exitFine || strings.Count(r.logged(), "\n") != 1 {
		t.Fatalf("the reader of the log: status %d\n%s", status, r.logged())
	}
	if text, err := os.ReadFile(ended); err != nil ||
		strings.TrimSpace(string(text)) != fmt.Sprint(128+int(syscall.SIGPIPE)) {
		t.Errorf("status %q, error %v", text, err)
	}
	r.produce(100)
	r.start("run", file)
	r.awaitCopies()
	if err := r.instance.Stop(20 * time.Second); err != nil {
		t.Error(err)
	}
}
