//go:build integration

package chaos

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/verify"
	"github.com/weirstream/weir/sidecar/upgrade"
)

// TestUpgradeAndRollback rolls three instances to a changed pipeline with weir upgrade, and back
// with weir rollback, under load. The old pipeline cannot continue from the new state. Both commands
// are killed and run again. Instances are killed after the restore, and after its first commit.
func TestUpgradeAndRollback(t *testing.T) {
	t.Parallel()
	b := newBed(t, testrun.Number(t, "SEED", 1), several(t, 3), func(p *pipeline) { p.Light = true })
	b.with(jobstatus.RoleCoordinator)
	// The file is valid only with an address.
	file, listen := filepath.Join(b.Dir, "pipeline.yaml"), "--cluster-listen="+b.Peers[0]
	b.change(file, "  per_user:", "  users:\n    previously: per_user", "from: per_user", "from: users",
		"last: last(id)", "last: last(id), slowest: max(latency_ms)")

	consent := offeredConsent(t, exec.Command(b.program, "plan", file, listen, "--against", "checkpoint"))
	upgrading := b.procedure("upgrade", file, listen, consent)
	for i, m := range b.members {
		m.SetFlags(consent)
		upgrading.waits()
		b.must(m.Stop(recovery))
		b.must(m.Start())
		b.with(jobstatus.RoleCoordinator)
		if i == 0 {
			upgrading = upgrading.again()
		}
	}
	var up upgrade.Upgrade
	upgrading.result(&up)
	if !up.Resumed || up.From.Revision == up.To.Revision || up.Committed <= up.Savepoint.Checkpoint {
		t.Fatalf("weir upgrade reports %+v", up)
	}

	b.writePipeline()
	for _, m := range b.members {
		m.SetFlags()
	}
	var preview, back upgrade.Rollback
	b.must(json.Unmarshal(b.stdout("rollback", file, listen, "--also=all", "--dry-run", "--output=json"), &preview))
	if preview.CanContinue || *preview.Savepoint != *up.Savepoint {
		t.Fatalf("weir rollback announces %+v", preview)
	}
	rollingBack := b.procedure("rollback", file, listen, "--also=all", "--yes").again()
	b.rollBackWithKills()
	rollingBack.result(&back)
	b.awaitCommit("the rollback")
	announced, final := claimOf(&preview), claimOf(&back)
	if !maps.Equal(announced.From, final.From) || final.Until < announced.Until {
		t.Errorf("announced %+v, but reported %+v", announced, final)
	}
	b.judgeRewind(final)
}

// rollBackWithKills restarts one instance after the other with the old file. Whichever coordinator
// commits first with that file is killed by the commit. Then all instances are killed.
func (b *bed) rollBackWithKills() {
	b.t.Helper()
	armed := map[*member]failpoint.Point{}
	start := func(m *member, p failpoint.Point) {
		armed[m] = p
		b.must(m.Start(failpointEnv(p, 0)...))
	}
	deaths := map[failpoint.Point]int{}
	committed := func() bool {
		for m, p := range armed {
			select {
			case err := <-m.Exited():
				if ended := m.Ended(err); !killed(err) {
					b.t.Fatal(m.id, ended)
				}
				deaths[p]++
				start(m, failpoint.TransactionCommitted)
			default:
			}
		}
		return deaths[failpoint.TransactionCommitted] > 0
	}
	for i, m := range b.members {
		if i == 0 {
			b.must(m.Stop(recovery))
			start(m, failpoint.Restored)
			b.kafka.Until("an instance that has rejoined", func(ctx context.Context) error {
				return m.rejoined(ctx, len(b.members))
			})
			continue
		}
		b.must(m.Kill()) // a graceful stop could wait for an instance that a failpoint has killed
		start(m, failpoint.TransactionCommitted)
		b.kafka.Until("a commit of the old pipeline, or an instance that has rejoined", func(ctx context.Context) error {
			if committed() {
				return nil
			}
			if i < len(b.members)-1 {
				return m.rejoined(ctx, len(b.members))
			}
			return fmt.Errorf("killed so far: %v", deaths)
		})
	}
	b.t.Logf("killed at failpoints: %v", deaths)
	b.killAll()
	b.startAll()
}

// rejoined fails until the instance sees a running job of n instances.
func (m *member) rejoined(ctx context.Context, n int) error {
	s, err := m.status(ctx)
	if err == nil && (s.State != jobstatus.Running || len(s.Members) != n) {
		err = fmt.Errorf("%s is %s (%s) and sees %d instances", m.id, s.State, s.Reason, len(s.Members))
	}
	return err
}

func claimOf(r *upgrade.Rollback) verify.Rewind {
	claim := verify.Rewind{
		Savepoint: r.Savepoint.Checkpoint, Until: r.Until, From: map[int32]int64{}, To: map[int32]int64{},
	}
	for _, in := range r.Inputs {
		claim.From[in.Partition], claim.To[in.Partition] = in.From, in.To
	}
	return claim
}

// judgeRewind ends the load, and fails unless exactly the claimed input had its effects twice, and
// all other input once.
func (b *bed) judgeRewind(claim verify.Rewind) {
	b.t.Helper()
	b.stopFeed()
	b.must(<-b.fed)
	b.stopFollow()
	b.must(<-b.followed)
	b.must(b.checker.Close())
	ctx, cancel := context.WithTimeout(context.Background(), 2*recovery)
	defer cancel()
	recording, err := verify.Record(ctx, b.kafka.Brokers(), verify.Config("chaos"), b.Topics)
	b.must(err)
	abandoned, kept, err := recording.Judge(claim)
	b.t.Logf("%+v\nuntil the rollback: %v\nwithout the abandoned checkpoints: %v", claim, abandoned, kept)
	if err != nil || !abandoned.OK() || !kept.OK() {
		b.t.Errorf("the claim is wrong: %v", err)
	}
	claim.To[0]++
	if _, _, err := recording.Judge(claim); err == nil {
		b.t.Error("the checker accepts a range that is one offset too long")
	}
	claim.Until = claim.Savepoint
	if _, whole, _ := recording.Judge(claim); whole.Duplicated == 0 || whole.Lost > 0 {
		b.t.Errorf("with all checkpoints, the checker must find duplicates and no loss: %v", whole)
	}
}

// stdout runs a command to its end and returns its standard output.
func (b *bed) stdout(args ...string) []byte {
	b.t.Helper()
	var log bytes.Buffer
	cmd := exec.Command(b.program, args...)
	cmd.Stderr = &log
	out, err := cmd.Output()
	if err != nil {
		b.t.Fatalf("weir %v: %v\n%s", args, err, &log)
	}
	return out
}

// procedure is a running weir upgrade or weir rollback.
type procedure struct {
	bed  *bed
	args []string
	cmd  *exec.Cmd
	out  bytes.Buffer
	log  string
	// ended is closed when the process has exited with err.
	ended chan struct{}
	err   error
}

// procedure starts a command, and waits until it asks for the roll.
func (b *bed) procedure(args ...string) *procedure {
	b.t.Helper()
	p := &procedure{bed: b, args: args, log: filepath.Join(b.t.TempDir(), "log"), ended: make(chan struct{})}
	p.cmd = exec.Command(b.program, args...)
	p.cmd.Args = append(p.cmd.Args, "--output=json", "--timeout=5m")
	for _, m := range b.members {
		p.cmd.Args = append(p.cmd.Args, "--address="+m.http)
	}
	log, err := os.Create(p.log)
	b.must(err)
	defer log.Close()
	p.cmd.Stdout, p.cmd.Stderr = &p.out, log
	b.must(p.cmd.Start())
	go func() {
		p.err = p.cmd.Wait()
		close(p.ended)
	}()
	b.t.Cleanup(func() {
		p.kill()
		b.t.Logf("weir %s:\n%s", args[0], p.logged())
	})
	b.kafka.Until("a command that asks for the roll", func(context.Context) error {
		p.waits()
		if text := p.logged(); !strings.Contains(text, "Start the roll now") {
			return fmt.Errorf("it says %q", text)
		}
		return nil
	})
	return p
}

func (p *procedure) logged() string {
	text, err := os.ReadFile(p.log)
	p.bed.must(err)
	return string(text)
}

func (p *procedure) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.ended
}

// waits fails the test if the command has ended.
func (p *procedure) waits() {
	p.bed.t.Helper()
	select {
	case <-p.ended:
		p.bed.t.Fatalf("weir %s has ended before the roll: %v", p.args[0], p.err)
	default:
	}
}

// again kills the command with SIGKILL and starts it again.
func (p *procedure) again() *procedure {
	p.kill()
	return p.bed.procedure(p.args...)
}

// result waits for the command to succeed, and decodes its output.
func (p *procedure) result(doc any) {
	p.bed.t.Helper()
	p.bed.kafka.Until("the end of weir "+p.args[0], func(context.Context) error {
		p.bed.alive()
		select {
		case <-p.ended:
			return nil
		default:
			return fmt.Errorf("it says %s", p.logged())
		}
	})
	p.bed.must(p.err)
	p.bed.must(json.Unmarshal(p.out.Bytes(), doc))
}
