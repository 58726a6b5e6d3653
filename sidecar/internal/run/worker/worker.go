package worker

import (
	"context"
	"net"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/assign"
	"github.com/weirstream/weir/sidecar/control"
)

// Reporter passes the report of a subtask to the coordinator.
type Reporter = func(context.Context, control.Report) error

// Worker runs subtasks for the coordinator, in this process or in another instance. One goroutine
// of the coordinator uses it.
type Worker interface {
	// Deploy restores the subtasks and returns when they are ready to begin. Their reports go to report
	// from then on.
	Deploy(ctx context.Context, d control.Deploy, report Reporter) error
	// Begin starts the subtasks; first is the transaction to which they write until the first
	// barrier. Resume lets paused subtasks read input. Trigger injects a barrier, and Committed
	// announces the commit of checkpoint n. None of the four blocks.
	Begin(first record.Identity)
	Resume()
	Trigger(b record.Barrier)
	Committed(n record.CheckpointID)
	// SetCuts tells the worker where the transactions of database tables may end, as of the committed
	// checkpoint n. It does not block.
	SetCuts(n record.CheckpointID, cuts []checkpoint.Cuts)
	// Flush tells the worker that a bounded run has read all its input. The worker stops the wall
	// clock of its operators, so that periodic timers cannot keep the job from ending. Unless n is 0,
	// checkpoint n has the last results, which the destinations must still get. Flush does not block.
	Flush(n record.CheckpointID)
	// Run returns when ctx ends or a subtask fails. It is called after Deploy.
	Run(ctx context.Context) error
	// Drained tells the worker that the final checkpoint of a graceful stop is committed. It is
	// called between Run and Close.
	Drained()
	// Close frees the subtasks, after Run or a failed Deploy.
	Close()
}

// Team is the workers of an attempt, that of the coordinator first.
type Team struct {
	// Workers and Members have the same order.
	Workers []Worker
	Members []control.Member
	// CoordinatorExcluded is true if the first worker gets no subtasks.
	CoordinatorExcluded bool
	// Holdings has, by instance ID, the subtasks whose state files the instance has on its disk.
	// Brokers has, by subtask, the leaders of its output partitions. The assignment of subtasks to
	// instances uses both.
	Holdings map[string]assign.Holding
	Brokers  [][]string
	Attempt  record.Attempt
}

// Add appends a worker.
func (t *Team) Add(w Worker, m control.Member) {
	t.Workers, t.Members = append(t.Workers, w), append(t.Members, m)
}

// Conn is a connection to another worker of the attempt.
type Conn interface {
	net.Conn
	// Peer returns what the other side has said about itself in the handshake. Refuse rejects that
	// side for a reason. Both are the methods of peer.Conn.
	Peer() peer.Hello
	Refuse(peer.Reason, error)
}

// Links opens the connections over which the workers of an attempt exchange records.
type Links interface {
	// Open returns a connection to every other member, by instance ID. On an error it leaves none open.
	Open(context.Context, control.Deploy) (map[string]Conn, error)
}

// NoLinks is the Links of a single-instance job.
type NoLinks struct{}

// Open implements Links.
func (NoLinks) Open(context.Context, control.Deploy) (map[string]Conn, error) { return nil, nil }

// local is the Worker in the process of the coordinator.
type local struct {
	host  *Host
	links Links
	*Deployment
}

// Deploy implements Worker.
func (w *local) Deploy(ctx context.Context, d control.Deploy, report Reporter) (err error) {
	w.Deployment, err = w.host.restore(ctx, d, w.links, report)
	if err == nil {
		w.host.env.Status.SetDeployment(w.Deployment)
	}
	return err
}

// Drained implements Worker. It records that this process has no uncommitted records, and so can
// stop without another checkpoint.
func (w *local) Drained() { w.host.Settle() }

// Close implements Worker. After a failed Deploy, w.Deployment may be nil, which its Close allows.
func (w *local) Close() {
	w.host.env.Status.SetDeployment(nil)
	w.Deployment.Close()
	w.Deployment = nil // otherwise its state stays in memory during the next attempt
}
