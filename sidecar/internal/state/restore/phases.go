package restore

import (
	"cmp"
	"context"
	"maps"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/monitor/lasting"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// phases connects the phases of one restore. Each method gives one phase its inputs and keeps the
// result. No phase receives this struct.
type phases struct {
	*Resolver
	// layout has the partition counts and the plan, as made without regard to the stored state. The
	// plan that the attempt runs is at.Plan.
	layout Layout
	// txns is nil if the phases run while the job is still running, which they must not fence.
	txns *txsink.Transactions
	// began is when the attempt began. It is unrelated to at.began, which is non-nil if the attempt
	// begins a rebuild or a rollback.
	began time.Time
	// dryRun is true if the phases must write nothing.
	dryRun bool

	// recovered and requests are the results of recoverLastCommit and readRequests.
	// requests.last is the checkpoint that the attempt follows, and is nil if the job has none.
	recovered recovered
	requests  requests
	// at is the state from which the attempt starts. The later phases complete its Point. It is nil
	// until restoreBase has run. base.go describes its other fields, such as rebuilds.
	at *draft
}

// runPhases stops at the first error.
func runPhases(ctx context.Context, list ...func(context.Context) error) error {
	for _, phase := range list {
		if err := phase(ctx); err != nil {
			return err
		}
	}
	return nil
}

// checkCluster verifies that the brokers are those of the job's checkpoints. Once that is certain,
// later attempts skip the check.
func (p *phases) checkCluster(ctx context.Context) (err error) {
	if p.kafkaVerified {
		return nil
	}
	mirrors := mirrorCheck{settings: p.Settings, kafka: p.Kafka, catalog: p.Catalog, txns: p.txns, layout: p.layout}
	check := clusterCheck{settings: p.Settings, manifests: p.manifests(), mirrors: mirrors}
	p.kafkaVerified, err = check.verify(ctx)
	return err
}

// recoverLastCommit fences the earlier attempts, commits or aborts their transactions, and finds
// the last committed checkpoint.
func (p *phases) recoverLastCommit(ctx context.Context) (err error) {
	r := recovery{
		settings: p.Settings, catalog: p.Catalog, lease: p.Lease, duplicates: p.Duplicates, txns: p.txns,
		topics: p.topics(), manifests: p.manifests(),
		inDoubt: inDoubtTransactions{
			settings: p.Settings, kafka: p.Kafka, catalog: p.Catalog, duplicates: p.Duplicates, txns: p.txns,
		},
		unrecorded: unrecordedCommits{settings: p.Settings, kafka: p.Kafka, manifests: p.manifests(), layout: p.layout},
		numbering: numbering{
			catalog: p.Catalog, status: p.Status, owner: p.Owner, lastAgreed: p.LastAttempt, began: p.began,
		},
	}
	p.recovered, err = r.run(ctx)
	if p.recovered.lostCheckpoints {
		const text = "the checkpoints were lost, and the job has started without its state"
		p.unstored = append(p.unstored, damagedInput(p.Settings, "", text, false))
	}
	return err
}

// readRequests reads the rebuild request in the checkpoint store, and the values of --seek that the
// job has applied. It also decides which checkpoint the attempt follows.
func (p *phases) readRequests(ctx context.Context) (err error) {
	r := requestReader{settings: p.Settings, catalog: p.Catalog, ownRevision: p.ownRevision, handsOver: p.HandsOver}
	p.requests, err = r.read(ctx, p.recovered.committed)
	return err
}

// restoreBase chooses and loads the state from which the attempt starts.
func (p *phases) restoreBase(ctx context.Context) (err error) {
	p.at, err = chooseBase(ctx, p.loader(), p.recovered, p.requests)
	if err != nil {
		return err
	}
	p.at.Number, p.at.Run = p.recovered.number, p.recovered.run
	p.at.Sinks = stored.SinksAfter(p.Settings.Graph, p.at.Written(), p.requests.last)
	p.at.Era = stored.EraAfter(p.Settings, p.requests.last, p.at.Run)
	p.at.Bound, p.at.EarlierRevisions = p.requests.bound, p.requests.orders.Earlier
	return nil
}

func (p *phases) loader() *loader {
	l := &loader{
		settings: p.Settings, kafka: p.Kafka, catalog: p.Catalog, status: p.Status, txns: p.txns,
		layout: p.layout, seeks: p.requests.seeks, orders: p.requests.orders, last: p.requests.last,
	}
	if !p.dryRun {
		l.writer = &baseWriter{
			settings: p.Settings, catalog: p.Catalog, status: p.Status, txns: p.txns,
			run: p.recovered.run, failedBefore: p.recovered.failedBefore, beforeReplay: p.requests.beforeReplay,
		}
	}
	return l
}

// chooseFeatures decides which optional ways of storing state the plan uses; see
// topology.StateFeature. An operator with stored state keeps the features with which that state was
// written. An operator that starts empty may use all features.
func (p *phases) chooseFeatures(context.Context) error {
	p.at.Plan.ChooseFeatures(p.at.Transitions, func(topology.StateFeature) bool { return true })
	return nil
}

// forwardWaiting sends on the stored records whose step an edit has removed. They become in-flight
// records of the attempt.
func (p *phases) forwardWaiting(ctx context.Context) (err error) {
	at := p.at
	f := forwarder{
		settings: p.Settings, kafka: p.Kafka, catalog: p.Catalog, status: p.Status, txns: p.txns, finder: p.formerFinder(),
		run: at.Run, plan: at.Plan, entries: at.entries, transitions: at.Transitions, cursors: at.Base.Cursors,
	}
	at.Base.InFlight, at.FormerOutputs, err = f.forward(ctx, at.Base.InFlight)
	return err
}

func (p *phases) formerFinder() formerFinder {
	return formerFinder{
		settings: p.Settings, kafka: p.Kafka, topics: p.topics(), shutdown: p.Shutdown, overtaken: &p.overtaken,
		entries: p.at.entries, last: p.requests.last, replays: p.at.rebuilds || p.at.Repair.In(checkpoint.Replaying),
	}
}

// applySeeks moves the sources to the offsets of the seek requests that the job has not applied
// yet.
func (p *phases) applySeeks(ctx context.Context) error {
	at := p.at
	s := seekApplier{
		settings: p.Settings, status: p.Status, reader: p.groupReader(), checkLayout: p.checkLayout,
		sources: at.Plan.Sources, applied: at.Seeks, repair: at.Repair,
	}
	result, err := s.apply(ctx, at.Base.Positions)
	at.Base.Positions, at.Translated, at.Seeks = result.positions, result.translated, result.applied
	at.damage = append(at.damage, result.damage...)
	return err
}

// startNewSources finds the first offsets of new sources that start at a consumer group's offsets
// or at a relative time.
func (p *phases) startNewSources(ctx context.Context) (err error) {
	at := p.at
	n := newSources{
		settings: p.Settings, reader: p.groupReader(), checkLayout: p.checkLayout, firstBegan: p.firstBegan,
		plan: at.Plan, positions: at.Base.Positions, transitions: at.Transitions, rebuilds: at.rebuilds,
	}
	at.GroupOffsets, err = n.starts(ctx)
	at.began.MoveToStarts(p.Settings.Graph, at.GroupOffsets)
	return err
}

// checkLayout fails with errStaleLayout if the partition counts have changed since the job was
// planned. A source that starts at a consumer group's offsets first waits for that group to stop.
// Meanwhile a partition may be added, and the group may read from it. The plan lacks that
// partition, so without this check the job would later read it from its beginning.
func (p *phases) checkLayout(ctx context.Context) error {
	now, err := p.LayOut(ctx)
	if err == nil && !maps.Equal(now.Partitions, p.layout.Partitions) {
		return errStaleLayout
	}
	return err
}

// findDeliveryOffsets finds the cursors: the offsets from which each sink with the option deliver
// reads its own output topic, to send the records to a service.
func (p *phases) findDeliveryOffsets(ctx context.Context) (err error) {
	c := cursorFinder{settings: p.Settings, kafka: p.Kafka, outputs: p.at.Outputs, restored: p.at.Base.Cursors}
	p.at.Base.Cursors, err = c.find(ctx)
	return err
}

// findUntilOffsets finds the input offsets at which a job with --until ends.
func (p *phases) findUntilOffsets(ctx context.Context) (err error) {
	at := p.at
	b := boundFinder{
		settings: p.Settings, kafka: p.Kafka, status: p.Status, sources: at.Plan.Sources, starts: at.StartPositions(),
	}
	at.Bound, at.Ends, err = b.find(ctx, at.Bound)
	return err
}

// findIncompleteWindows finds, for each operator that starts empty, the event times for which it
// lacks input because its sources do not start at the beginning.
func (p *phases) findIncompleteWindows(ctx context.Context) (err error) {
	at := p.at
	f := cutoffFinder{
		settings: p.Settings, plan: at.Plan, scope: at.scope,
		positions: at.Base.Positions, starts: at.StartPositions(), ends: at.Ends,
	}
	at.Cutoffs, err = f.find(ctx, at.Transitions)
	return err
}

// advanceRepair stores the outcome of a repair that has ended, and prepares the attempt for one
// that goes on. A job without transactions cannot be repaired.
func (p *phases) advanceRepair(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, p.Settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()

	if last := p.requests.last; last != nil {
		closer := repairCloser{settings: p.Settings, catalog: p.Catalog, status: p.Status, written: last.Written}
		if err := closer.end(ctx, last.Repair, p.requests.orders.Request); err != nil {
			return err
		}
	}
	if !p.Settings.ExactlyOnce() {
		p.at.Repair = nil
		return nil
	}
	return p.findReplayEnd(ctx)
}

// findReplayEnd notes where the output topics end before the attempt writes. During a repair, it
// also finds the input offsets at which the replay stops, which package repair calls the cut. It
// writes nothing, so it can run beside the job.
func (p *phases) findReplayEnd(ctx context.Context) error {
	at := p.at
	job := newRepairJob(p.Settings, p.Kafka, p.Catalog, at.Layout, p.requests.last)
	own, err := p.ownRevision()
	if err != nil {
		return err
	}
	at.WrittenBefore, err = describeOutputs(ctx, job, own, at)
	if err != nil {
		return err
	}
	at.WrittenBefore.Late = cmp.Or(at.late, repair.AllowanceOf(job.Last.Written))
	at.WrittenBefore.TableStarts = job.TableStarts(at.began)
	if at.Repair == nil {
		return nil
	}
	return at.endAtCut(ctx, job, at.scope)
}

// trackRereadInput notes which input a rebuild or a rollback reads for the second time. A dead
// letter that was redriven (copied back into the input) is in that range twice, and the workers
// must leave out the copy; see replayed.go.
func (p *phases) trackRereadInput(ctx context.Context) (err error) {
	at := p.at
	r := replayRange{
		catalog: p.Catalog, status: p.Status, plan: at.Plan, base: at.Base, seeks: at.Seeks, repair: at.Repair,
	}
	at.rewound, err = r.track(ctx, p.requests.last)
	return err
}

// noteDestinations records in the checkpoint store which topics have a destination, such as a
// database.
func (p *phases) noteDestinations(ctx context.Context) error {
	at := p.at
	d := destinationNoter{
		settings: p.Settings, kafka: p.Kafka, catalog: p.Catalog, status: p.Status, layout: at.Layout,
		isNewJob: at.Base.Checkpoint == 0 && !at.FromSavepoint, hasInFlight: len(at.Base.InFlight) > 0,
	}
	return d.note(ctx)
}

// keepSavepoint keeps the state from before a change of the pipeline as an automatic savepoint, to
// which weir rollback can return. A bounded run (--until) takes no automatic savepoints.
func (p *phases) keepSavepoint(ctx context.Context) error {
	if p.at.Bound != nil {
		return nil
	}
	own, err := p.ownRevision()
	if err != nil {
		return err
	}
	s := automaticSavepoint{
		settings: p.Settings, catalog: p.Catalog, status: p.Status,
		last: p.requests.last, beforeReplay: p.requests.beforeReplay, restored: p.at.entries.State, rebuilds: p.at.rebuilds,
	}
	return s.keepBeforeChange(ctx, own)
}

// findDamage finds the known damage with which the attempt starts, and the rates that are normal
// for its pipeline.
func (p *phases) findDamage(ctx context.Context) error {
	last := cmp.Or(p.requests.last, new(checkpoint.Manifest))
	finder := damageFinder{settings: p.Settings, kafka: p.Kafka, at: p.at, last: last, lostLedger: p.recovered.lostLedger}
	p.at.Lasting = damageHeir{settings: p.Settings, at: p.at, last: last}.start(append(finder.find(ctx), p.unstored...))
	own, err := p.ownRevision()
	p.at.Lasting.Rates = lasting.RatesAfterEdit(graphOf(p.Settings, p.at.Plan), own, last)
	return err
}

// advise warns of settings and topics that may not give the results that the user expects; see
// advice.go. It never fails.
func (p *phases) advise(ctx context.Context) error {
	at := p.at
	a := advisor{
		settings: p.Settings, kafka: p.Kafka, catalog: p.Catalog, status: p.Status,
		layout: at.Layout, positions: at.Base.Positions, groupOffsets: at.GroupOffsets, moves: at.moves,
	}
	// startsOver means that the attempt begins to compute all state from the input again. That is
	// so if its repair takes no state from a savepoint (From), keeps no output (Kept), and reads no
	// stored table.
	if began := at.began; began != nil {
		a.startsOver = began.From == nil && len(began.Kept)+len(began.Scope.StoredTables()) == 0
	}
	if !p.startsNoted {
		p.startsNoted = a.noteStarts(ctx)
	}
	a.warnOfDeletedHistory(ctx)
	a.warnOfUnusedPartitions()
	a.warnOfCutTimestamps()
	a.warnOfLostOrder()
	a.warnOfMissingRows(at)
	return nil
}
