package cli

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/sidecar"
)

// This file is weir cluster recover, which makes a stopped instance the only member of a new Raft
// cluster.

func newClusterRecover() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recover FILE",
		Short: "Force a new cluster from this instance after most instances are permanently lost",
		Long: `Forces a new cluster from the disk of one instance, if most of the voters are permanently lost: two of three, or one of two.
Run it on the machine of one instance that has survived and does not run, with its pipeline file, as the user that runs it.

No result is lost or duplicated, whichever instance you choose, because Kafka records which checkpoint is
committed. The other instances are no longer members. Those that come back are refused until their cluster.dir is empty. It asks
before it acts; without a terminal it needs --yes.`,
		Example: `  weir cluster recover job.sql
  weir cluster recover job.sql --yes`,
		Args: arguments(cobra.MaximumNArgs(1)),
	}
	fileFlag(cmd)
	settingFlags(cmd.Flags())
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, file, err := loadNamed(cmd, args)
		if err != nil {
			return err
		}
		if !c.Cluster.Enabled {
			return usageError{fmt.Errorf("%s has no cluster section: the job has a single instance and needs no recovery", file)}
		}
		if c.Cluster.Ephemeral {
			return usageError{
				fmt.Errorf("%s sets cluster.ephemeral: the instances form a new cluster by themselves after "+
					"cluster.reform_after", file),
			}
		}
		r := recovery{conf: c, job: sameJob(cmd, file), in: cmd.InOrStdin(), out: cmd.OutOrStdout()}
		return r.run(cmd.Context(), *yes, newLogger(c.Log, cmd.ErrOrStderr()))
	}
	return cmd
}

// recovery is one weir cluster recover.
type recovery struct {
	conf *config.Config
	// job has the pipeline file and the setting flags of this command, for the suggested weir run.
	job []string
	in  io.Reader
	out io.Writer
}

// run explains the recovery, asks for confirmation unless yes is true, and forces the new cluster.
func (r recovery) run(ctx context.Context, yes bool, logger *slog.Logger) error {
	settings, err := sidecar.FromConfig(r.conf, programOf(ctx).Version, logger)
	if err != nil {
		return err
	}
	if err := r.explain(r.others(ctx)); err != nil {
		return err
	}
	if !yes {
		if err := confirmByName(ctx, r.in, r.out, "Force a new cluster? Type the name of the instance",
			r.conf.Cluster.ID); err != nil {
			return err
		}
	}
	formed, err := sidecar.Reform(&settings)
	if err != nil {
		return err
	}
	return r.next(formed)
}

func (r recovery) print(format string, args ...any) error {
	_, err := fmt.Fprintf(r.out, format, args...)
	return err
}

// explain says what is about to be done. others are addresses of other instances that take connections.
func (r recovery) explain(others []string) error {
	c := &r.conf.Cluster
	err := r.print(`Instance %s of job %s will be the whole cluster, with what is in %s. All other instances are
removed, and are refused until their cluster.dir is empty. Do this only when most voters are permanently lost.
If a voter is only stopped or unreachable, bring it back instead.
`, c.ID, r.conf.Job, c.Dir)
	if err != nil || len(others) == 0 {
		return err
	}
	return r.print("\nStill there: %s. If that is most of the instances, "+
		"the job has a coordinator and needs no recovery: see weir cluster status\n"+
		"there. Otherwise stop them first.\n", strings.Join(others, ", "))
}

// lookTimeout limits the probe for other instances. A dead host often drops connections instead of
// refusing them.
const lookTimeout = time.Second

// others returns the other entries of cluster.peers that accept connections.
func (r recovery) others(ctx context.Context) (there []string) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	answers := make([]bool, len(r.conf.Cluster.Peers))
	var looking sync.WaitGroup
	for i, address := range r.conf.Cluster.Peers {
		if address == r.conf.Cluster.Advertise {
			continue
		}
		looking.Go(func() {
			conn, err := tcp.OrSystem(r.conf.Network).Dial(ctx, "tcp", address)
			answers[i] = err == nil && conn.Close() == nil
		})
	}
	looking.Wait()
	for i, address := range r.conf.Cluster.Peers {
		if answers[i] {
			there = append(there, address)
		}
	}
	return there
}

// next says what was done, and what comes next.
func (r recovery) next(f sidecar.Reformed) error {
	return r.print(`
Done: %s is the only member of a new cluster. %s

1. Start it, and wait until weir status says running:
     %s
2. On each other machine that is to take part: stop what runs there, empty its cluster.dir and start it. It joins as a new
   instance. Not before 1: instances that find no member may form a cluster without this one.
`, r.conf.Cluster.ID, knownText(f), commandLine(append([]string{"weir", "run"}, r.job...)))
}

// knownText tells which committed checkpoint the instance's Raft state knows of. Kafka may know a
// later one.
func knownText(f sidecar.Reformed) string {
	if f.Committed == 0 {
		return "It knows of no committed checkpoint; Kafka decides."
	}
	return fmt.Sprintf("The last checkpoint that it knows to be\n"+
		"committed is %d, of attempt %d or before; Kafka decides, the start finds later ones.", f.Committed, f.Attempt)
}

// unconfirmed means that the user has not confirmed the action.
type unconfirmed struct{ error }

// OperatorDecides marks the error as a refusal, for which the process exits with status 3.
func (unconfirmed) OperatorDecides() bool { return true }

// Confirmation returns the flag that skips the question. The function override suggests it.
func (unconfirmed) Confirmation() string { return "--yes" }
