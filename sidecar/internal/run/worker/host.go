package worker

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/topiclimits"
	"github.com/weirstream/weir/internal/contracts/verifying"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/sidecar/internal/instance/tablefiles"
	"github.com/weirstream/weir/sidecar/internal/monitor/probe"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
)

// Env holds the services that subtasks use. They outlive attempts.
type Env struct {
	Settings *settings.Settings
	Kafka    *kafka.Cluster
	Catalog  *checkpoint.Catalog
	// JobCatalog is set only in a process that replays beside the job. There, Catalog holds scratch
	// files, and JobCatalog is the job's real checkpoint store.
	JobCatalog *checkpoint.Catalog
	// Writes retries the writes to the checkpoint store.
	Writes *storeio.Writes
	// Lease keeps other processes out of state.dir.
	Lease   *statedir.Lease
	Metrics *admin.Metrics
	Status  *status.Tracker
	// JobStatus returns the status of the whole job, as far as this instance knows of the others.
	JobStatus func() jobstatus.Status
	// Bystander is nil in the job itself.
	Bystander Bystander
	// DefersErrors is task.Options.DefersErrors. It is nil in the job itself.
	DefersErrors func() bool
	// Verified is nil except in the replay of weir verify.
	Verified verifying.ByOperator
}

// Host creates the deployments of one process, one at a time.
type Host struct {
	env      Env
	limits   topiclimits.Registry
	preloads *Preloader
	// slot is full while a deployment exists, because only one may use the state directory.
	slot chan struct{}
	// filesNeeded is the number of open files that the last warning of checkFiles has asked for.
	filesNeeded atomic.Int64
	// pace sizes the snapshots; see paceOf. Only the holder of slot may use this field.
	pace *statestore.Pace
	// uncommitted is true from Deployment.Begin until Settle.
	uncommitted atomic.Bool
}

// NewHost returns a Host without a deployment.
func NewHost(env Env) *Host {
	return &Host{env: env, preloads: newPreloader(env.Settings, env.Catalog), slot: make(chan struct{}, 1)}
}

// Preloads returns the loader from whose cache the deployments restore.
func (h *Host) Preloads() *Preloader { return h.preloads }

// Services returns the external dependencies of this instance's subtasks: the services that the
// pipeline uses and, unless the state is in memory, the disk. Each can fail for this instance while
// it works for another one.
func (h *Host) Services() []topology.Service {
	s := h.env.Settings
	if s.State.Backend == statestore.Memory {
		return s.Graph.Services()
	}
	return append(s.Graph.Services(), probe.Disk(s.State.Dir, h.env.Writes.Failure))
}

// Deployed reports whether this process restores or runs subtasks.
func (h *Host) Deployed() bool { return len(h.slot) > 0 }

// Settled reports whether all records that this process has processed are committed. Such an
// instance can stop without a final checkpoint. The word is unrelated to settled checkpoints.
func (h *Host) Settled() bool { return !h.uncommitted.Load() }

// Settle makes Settled report true. It is called when the last attempt of this process has ended
// with a final checkpoint, or when a later attempt has committed its records.
func (h *Host) Settle() { h.uncommitted.Store(false) }

// Local returns a Worker for one attempt that this instance coordinates.
func (h *Host) Local(links Links) Worker { return &local{host: h, links: links} }

// Join restores the subtasks of an attempt that another instance coordinates. The caller closes the
// result, also after an error.
func (h *Host) Join(ctx context.Context, d control.Deploy, links Links, report Reporter) (*Deployment, error) {
	h.env.Status.SetState(jobstatus.Recovering, "")
	h.env.Status.SetAttempt(d.Attempt, time.Now())
	h.env.Writes.Reset() // forget the failing writes of the previous attempt
	h.env.Status.SetAssignment(d.Members, d.Subtasks)
	if err := h.sameStore(ctx, d.Run); err != nil {
		return nil, err
	}
	return h.restore(ctx, d, links, report)
}

// sameStore checks that this instance uses the same checkpoint store as the coordinator. The
// coordinator has written a marker for the run there, so a store without that marker is another
// one.
func (h *Host) sameStore(ctx context.Context, run string) error {
	found, err := h.env.Catalog.Announced(ctx, run)
	if err == nil && !found {
		err = &failure.OtherStoreError{Store: h.env.Settings.Checkpoint.Store.String()}
	}
	return err
}

// restore waits until the previous deployment is closed and restores the subtasks of this instance.
// The caller closes the result, also after an error.
//
// The plan comes first, because the other parts are built from it. The writer must exist before
// identify obtains its producer ID. The subtasks come last, because each is given the consumer, the
// writer, the mesh, its stores and its restored in-flight records.
func (h *Host) restore(ctx context.Context, d control.Deploy, links Links, report Reporter) (*Deployment, error) {
	select {
	case h.slot <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	h.env.Status.NoteCommit(checkpoint.Ref{Checkpoint: d.Checkpoint, Location: d.Manifest})
	dep := &Deployment{
		env: h.env, slot: h.slot, limits: &h.limits, deploy: d, report: report,
		identities: identities{of: map[record.CheckpointID]record.Identity{}},
	}
	dep.filesNeeded = &h.filesNeeded
	dep.uncommitted = &h.uncommitted
	if err := dep.makePlan(); err != nil {
		return dep, err
	}
	// This instance may be configured with another Kafka cluster than the coordinator. Some brokers
	// report no cluster ID, and then nothing can be compared.
	if own := h.env.Kafka.ID(); own != d.Kafka && own != "" && d.Kafka != "" {
		return dep, &failure.OtherKafkaError{Own: own, Coordinator: d.Kafka}
	}
	var err error
	// Connect before restoring any state. Connecting has a timeout, which could expire if the
	// instances first took different times to restore.
	if dep.conns, err = links.Open(ctx, d); err != nil {
		return dep, fmt.Errorf("connect to the other instances: %w", err)
	}
	if dep.plan.Files, err = tablefiles.Load(ctx, h.env.Catalog, h.env.Settings.Graph.Files(), d.TableFiles); err != nil {
		return dep, err
	}
	if err := dep.registerSchemas(ctx); err != nil {
		return dep, err
	}
	// Learn the limits of the output topics before anything is written, because a batch that Kafka
	// refuses costs a restart. A failure to read them is no error.
	dep.outputConfigs().load(ctx)
	dep.buildWriter()
	if err := dep.identify(ctx); err != nil {
		return dep, err
	}
	if err := dep.buildConsumer(ctx); err != nil {
		return dep, err
	}
	dep.buildMesh()
	dep.buildDeliveries()
	dep.states = &states{
		settings: h.env.Settings, plan: dep.plan, local: len(dep.local), run: d.Run, writes: h.env.Writes, restore: d.States,
		files: storeio.RetryDownloads(h.env.Catalog, h.env.Settings.Logger), tailBytes: d.TailBytes,
		corrected: len(d.Repair.Corrected()),
	}
	dep.states.preloaded = h.preloads.ForRestore(dep.states.files)
	dep.states.makeShared()
	dep.states.spills = spillsOf(dep.plan, dep.graph())
	dep.states.pace = h.paceOf(dep.states.stores())
	if dep.restored, err = dep.restoreInFlight(ctx); err == nil {
		err = dep.addSubtasks(ctx)
	}
	if err != nil {
		return dep, failure.WrapCheckpoint(h.env.Writes.WrapRestore(err, d.Checkpoint), h.env.Settings.Job,
			d.Checkpoint, d.Manifest)
	}
	dep.checkFiles()
	failpoint.Pass(failpoint.Restored)
	return dep, nil
}

// snapshotShare sets the target duration of a snapshot to a tenth of the transaction timeout. The
// margin is wide for two reasons. A transaction is open for about three checkpoints. And a Kafka
// quota lets the first bytes pass at full speed, so the store seems faster at first than it is.
const snapshotShare = 10

// paceOf returns the object that sizes snapshots to the speed of a checkpoint store in Kafka, where
// quotas apply, so that no snapshot outlasts its transaction. It returns nil for other stores, and
// without exactly-once transactions. The object outlasts attempts, so that an attempt does not
// repeat the slow snapshots of the previous one.
func (h *Host) paceOf(stores int) *statestore.Pace {
	if s := h.env.Settings; h.pace == nil && s.Checkpoint.Store.Kafka != nil && s.ExactlyOnce() {
		h.pace = statestore.NewPace(s.Timeouts.Transaction/snapshotShare, stores)
	}
	return h.pace
}

// checkFiles warns if the deployment may need more open files than the process is allowed.
func (dep *Deployment) checkFiles() {
	o := osprocess.OpenFiles{Brokers: len(dep.env.Kafka.Brokers()), Members: len(dep.deploy.Members) - 1}
	o.Stores = dep.states.storesOnDisk()
	if limit, known := osprocess.FileLimit(); known {
		needed := o.Warn(dep.env.Settings.Logger, limit, int(dep.filesNeeded.Load()))
		dep.filesNeeded.Store(int64(needed))
	}
}

// sameRemotes fails if an entry of kafka_clusters leads to another cluster than at the coordinator.
func (dep *Deployment) sameRemotes() error {
	for name, own := range dep.env.Kafka.RemoteIDs() {
		if id := dep.deploy.KafkaClusters[name]; id != "" && id != own {
			return &failure.OtherKafkaError{Own: own, Coordinator: id, Section: "kafka_clusters." + name}
		}
	}
	return nil
}
