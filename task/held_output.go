package task

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// One input record can change a row several times on its way through the plan, as when a join
// retracts a result and then emits the new one. The rows in between were never true. This file
// keeps them from a topic. An output holds each row that is in doubt until a barrier tells that the
// change is complete, and then drops the row if a later one has replaced it.
//
// The plan says which rows are in doubt:
//
//	Netted        all rows
//	MergedByTime  those whose due time is not after a raised one (split_changes.go)
//	Tombstones    the tombstones whose rows may return (tombstones.go)
//
// The first two kinds pass all their records through a rowLog. The third needs the log only once
// its tombstones exceed their memory. A barrier at which a change is incomplete stores what is held
// as in-flight records for the topic. They are encoded, and so fit every edit that keeps the topic.

// maxLogBytes is the memory for the logs of a subtask, in equal shares of at least minLogBytes.
const maxLogBytes, minLogBytes = 8 << 20, 256 << 10

// heldOutput holds records for one output. Only one chain writes such an output.
type heldOutput struct {
	chain, index int
	planned      *topology.Output
	log          rowLog
	// limit is the share of maxLogBytes.
	limit int
	// tombstones gets the records that leave the log. It is nil unless the output holds tombstones
	// and lets other rows pass. overflowed is true while the log has tombstones that did not fit there.
	tombstones *heldTombstones
	overflowed bool
	// carried is true if rows from before the last barrier are in the log, or may still arrive. It
	// starts as true after a restore of in-flight records (Options.Paused). stored is true if that
	// barrier has stored some.
	carried, stored bool
	// early counts the rows that have left the log since the last barrier, for lack of space.
	// earlyDue is at most the due time of each.
	early, earlyDue int64
	// incompleteFor measures successive incomplete barriers, and raisedUnknownFor those that lack the
	// raised time. Both begin with a barrier that leaves rows here.
	incompleteFor, raisedUnknownFor patience
	// verdict is that of the barrier which is passing, or of the last one.
	verdict verdict
}

// verdict is what one barrier means for an output.
type verdict struct {
	checkpoint record.CheckpointID
	// incomplete is true if a change may have reached the output only in part. overdue is true if that
	// has been so at all barriers for maxHold, since one that held rows.
	incomplete, overdue bool
	// holds is true if the rows in doubt must stay. asksToSettle is true if a pause of the sources
	// would end that.
	holds, asksToSettle bool
	// raised is record.Barrier.Raised.
	raised int64
	// writing is true while the barrier waits for the log to be written. It stops waiting at writeBy.
	writing bool
	writeBy time.Time
}

// heldOutputs are those of a chain or a subtask.
type heldOutputs []*heldOutput

// of returns the entry for an output, or nil.
func (all heldOutputs) of(output int) *heldOutput {
	for _, h := range all {
		if h.index == output {
			return h
		}
	}
	return nil
}

// filling reports whether an early checkpoint would free much memory. An output does not count if
// the last barrier could not release its tombstones.
func (all heldOutputs) filling() bool {
	return slices.ContainsFunc(all, func(h *heldOutput) bool {
		return h.tombstones != nil && h.tombstones.queue.bytes > h.tombstones.limit/4 && !h.stored
	})
}

// addHeldOutput makes c hold records for an output, if the plan asks for that.
func addHeldOutput(s *Subtask, c *chain, output int, planned *topology.Output) {
	if !planned.HoldsRecords() {
		return
	}

	h := &heldOutput{
		chain: c.index, index: output, planned: planned, carried: s.opts.Paused,
		log: rowLog{dir: s.opts.SpillDir, groups: s.opts.Plan.Groups},
	}
	if !planned.Netted && planned.Tombstones != deletion.HoldNone {
		h.tombstones = &heldTombstones{planned: planned}
	}
	c.held, s.held = append(c.held, h), append(s.held, h)
	s.held.divideMemory()
}

// divideMemory sets the limits of all logs and of all queues of tombstones.
func (all heldOutputs) divideMemory() {
	logs, queues := 0, map[deletion.Hold]int{}
	for _, h := range all {
		if h.planned.HoldsRows() {
			logs++
		}
		if h.tombstones != nil {
			queues[h.planned.Tombstones]++
		}
	}

	for _, h := range all {
		h.limit = max(maxLogBytes/max(logs, 1), minLogBytes)
		if h.tombstones != nil {
			h.tombstones.limit = maxTombstoneBytes / queues[h.planned.Tombstones]
		}
	}
}

// mayRepeatKeys reports whether the log of a netted output can have several rows of a key. The step
// sink.NAME.net emits only one for each barrier.
func (h *heldOutput) mayRepeatKeys() bool { return h.carried || h.planned.NetsAtOutput }

// add takes results for the output.
func (h *heldOutput) add(s *Subtask, records []record.Record) error {
	switch {
	case h.getsLastRows(s.chains[h.chain]):
		return s.write(h.chain, h.index, records)
	case h.planned.HoldsRows() || h.overflowed:
		return h.addToLog(s, records)
	}

	err := h.tombstones.add(s, h, records)
	if err != nil || h.tombstones.excess() <= 0 {
		return err
	}
	if h.verdict.overdue {
		return h.writeTombstones(s, h.tombstones.excess(), true)
	}
	// A later row must be able to cancel any of these tombstones, so it follows them through the log.
	h.overflowed = true
	return h.addToLog(s, h.tombstones.queue.takeAll())
}

// getsLastRows reports whether the step sink.NAME.net is emitting its rows at a barrier that is
// known to end all changes. No later row can replace those before the checkpoint.
func (h *heldOutput) getsLastRows(c *chain) bool {
	return h.planned.Netted && !h.planned.NetsAtOutput && h.log.isEmpty() &&
		c.flushing() && !c.unsettled && !c.waiting.has(h.index)
}

// addToLog holds records. A record without a key is no row, and never waits.
func (h *heldOutput) addToLog(s *Subtask, records []record.Record) error {
	for i := range records {
		if records[i].Key != nil {
			h.log.add(&records[i])
		} else if err := s.write(h.chain, h.index, records[i:i+1]); err != nil {
			return err
		}
	}
	if h.log.memory.Bytes <= h.limit {
		return nil
	}

	if h.planned.Netted && h.mayRepeatKeys() {
		h.log.compact()
		if h.log.memory.Bytes <= h.limit/2 {
			return nil
		}
	}
	return h.freeMemory(s)
}

// freeMemory moves the rows of the log to disk. If they may not wait there, it writes the oldest
// rows early. It writes two blocks for each that it adds, so that the log shrinks.
func (h *heldOutput) freeMemory(s *Subtask) error {
	mustWrite := h.verdict.overdue || len(h.log.blocks) >= maxBlocks
	if !mustWrite || h.log.hasBlocks() {
		err := h.log.spill()
		switch {
		case err == nil && !mustWrite:
			return nil
		case err != nil && h.log.hasBlocks():
			return err
		// A job without a usable directory must still run.
		case err != nil && s.opts.Logger != nil:
			s.opts.Logger.Warn("writing rows early, because they cannot wait in state.dir",
				"topic", h.planned.Topic, "error", err)
		}
	}

	if h.early == 0 || h.log.firstDue < h.earlyDue {
		h.earlyDue = h.log.firstDue
	}
	for range 2 {
		rows, err := h.log.takeOldest()
		if err != nil {
			return err
		}
		h.early += int64(len(rows.records))
		if err := h.passOn(s, rows.records, true); err != nil {
			return err
		}
	}
	return nil
}

// passOn writes records that have left the log. isEarly is true if their changes may be incomplete.
func (h *heldOutput) passOn(s *Subtask, records []record.Record, isEarly bool) error {
	if h.tombstones == nil {
		return s.write(h.chain, h.index, records)
	}
	if err := h.tombstones.add(s, h, records); err != nil {
		return err
	}
	return h.writeTombstones(s, h.tombstones.excess(), isEarly)
}

// writeTombstones writes the oldest tombstones of the queue, until it has freed size bytes.
func (h *heldOutput) writeTombstones(s *Subtask, size int, isEarly bool) error {
	if size <= 0 {
		return nil
	}

	tombstones := h.tombstones.take(size)
	if isEarly {
		h.count(s, notice.DeletedEarly, len(tombstones))
	}
	return s.write(h.chain, h.index, tombstones)
}

func (h *heldOutput) count(s *Subtask, as notice.Cause, rows int) {
	if rows > 0 {
		s.stats.Notices.Of(h.planned.Name).Add(as, int64(rows))
	}
}

// pass does a part of the work for the barrier that is passing c, and reports whether more remains.
// It writes what the barrier has confirmed, and adds the rest to the checkpoint.
//
// The rows of many barriers may be too much for one transaction. So the barrier waits for them only
// until verdict.writeBy, or until it is forced through. The rest waits for the next barrier.
func (h *heldOutput) pass(s *Subtask, c *chain) (more bool, err error) {
	cp, v := c.passing, &h.verdict
	if v.checkpoint != cp.id {
		if err := h.judge(s, c); err != nil {
			return false, err
		}
	}
	if !v.writing {
		return false, nil
	}

	if err := h.writeOldest(s); err != nil {
		return false, err
	}
	isLate := cp.hurried || h.carried && !s.opts.Now().Before(v.writeBy)
	if h.log.hasBlocks() && isLate {
		v.asksToSettle = true
	} else if !h.log.isEmpty() {
		return true, nil
	}
	v.writing = false
	return false, h.finish(s, c)
}

// weigh returns the verdict of the barrier that is passing c, except for the field writing.
//
// Only the end of unfinished work is certain to come. So after maxHold, an output no longer waits
// for records in the state of a step, and holds no more than its memory takes.
func (h *heldOutput) weigh(s *Subtask, c *chain) verdict {
	now, waits := s.opts.Now(), c.waiting.has(h.index)
	v := verdict{
		checkpoint: c.passing.id, incomplete: c.unsettled || waits, raised: c.raisedBound(),
		writeBy: now.Add(s.opts.SettleTimeout),
	}
	v.overdue = h.incompleteFor.isOver(v.incomplete, now)
	// An unknown raised time is ignored only after maxHold of successive unaligned barriers.
	if h.raisedUnknownFor.isOver(c.raisedUnknown, now) {
		v.raised = c.raised
	}
	v.holds = v.incomplete && !v.overdue || c.unsettled && !h.log.hasBlocks()
	// A record that waits in state needs further input, which a pause would keep from it.
	v.asksToSettle = c.unsettled && (!waits || v.overdue)
	return v
}

// judge sets the verdict of the barrier that is passing c. If the log stays, that ends the work.
func (h *heldOutput) judge(s *Subtask, c *chain) error {
	v := h.weigh(s, c)
	inDoubt := h.planned.Netted || h.overflowed || h.log.hasDueBy(v.raised)
	v.writing = !h.log.isEmpty() && !(v.holds && inDoubt)
	h.verdict = v

	// Between two complete barriers, a step that nets emits only the last row of each key, so writing
	// it early is harmless. So is any row of a table that has merged its changes by time.
	mayRepeat := !h.planned.Netted || h.mayRepeatKeys()
	if (inDoubt || isDueBy(h.earlyDue, v.raised)) && (v.incomplete || mayRepeat) {
		h.count(s, notice.UnsettledWritten, int(h.early))
	}
	switch {
	case !v.writing:
		return h.finish(s, c)
	case v.incomplete && (inDoubt || c.raisedUnknown && h.planned.HoldsRows()):
		h.count(s, notice.UnsettledWritten, h.log.len())
	}
	// The queue cannot take all tombstones of the blocks, so it could not match them with their rows.
	if inDoubt && mayRepeat || h.tombstones != nil && h.log.hasBlocks() {
		return h.log.markReplaced()
	}
	return nil
}

// writeOldest writes one part of the log, without the rows in doubt that later ones replace. A row
// that only follows overflowed tombstones through the log is not in doubt.
func (h *heldOutput) writeOldest(s *Subtask) error {
	rows, err := h.log.takeOldest()
	if err != nil {
		return err
	}

	kept := rows.records[:0]
	for i := range rows.records {
		switch r := &rows.records[i]; {
		case rows.replaced == nil || !rows.replaced[i]:
			kept = append(kept, *r)
		case h.planned.Netted, h.planned.HoldsRows() && isDueBy(r.Due(), h.verdict.raised):
		case h.tombstones == nil || !h.tombstones.selects(r):
			kept = append(kept, *r)
		case h.planned.Announces:
			kept = append(kept, deletion.Provisional(*r, h.planned.Topic))
		}
	}
	return h.passOn(s, kept, h.verdict.incomplete)
}

// finish ends the work for a barrier. It writes the tombstones that may leave, and adds all that is
// still held to the checkpoint.
func (h *heldOutput) finish(s *Subtask, c *chain) error {
	cp, v := c.passing, &h.verdict
	target := topology.Target{Kind: topology.ToOutput, Index: h.index}
	if h.planned.Netted && h.mayRepeatKeys() && !h.log.hasBlocks() {
		h.log.compact()
	}
	held := h.log.len()
	h.log.store(cp, s.opts.Index, target)

	if t := h.tombstones; t != nil && t.queue.bytes > 0 {
		// The queue is older than the log, but a restore begins with the blocks of the log.
		if v.holds && !h.log.hasBlocks() {
			held += t.queue.order.Len()
			cp.hold(s.opts.Index, target, t.queue.all())
		} else if err := h.releaseTombstones(s); err != nil {
			return err
		}
	}

	// One incomplete barrier is normal. Count a notice only if the coordinator had asked for a settled
	// one (cp.patient), or if the previous barrier has left rows here too.
	if cp.patient || h.stored {
		h.count(s, notice.UnsettledHeld, held)
	}
	cp.asksToSettle = cp.asksToSettle || v.asksToSettle && (held > 0 || h.early > 0)
	// If the output holds nothing, the job may go idle and skip its barriers. That time must not count
	// against the next change. An overdue output stays so until a complete barrier, or a long backlog
	// would have results only every maxHold.
	if held == 0 && !v.overdue {
		h.incompleteFor, h.raisedUnknownFor = patience{}, patience{}
	}
	h.stored, h.carried, h.early = held > 0, held > 0 || c.unsettled, 0
	h.overflowed = h.overflowed && !h.log.isEmpty()
	return nil
}

// releaseTombstones writes the whole queue at a barrier.
func (h *heldOutput) releaseTombstones(s *Subtask) error {
	queue := &h.tombstones.queue
	if h.verdict.incomplete {
		h.count(s, notice.UnsettledWritten, queue.order.Len())
	}
	return h.writeTombstones(s, queue.bytes, false)
}

// passHeld takes the barrier past the outputs of c that hold records. It reports false if the
// barrier must wait for capacity.
func passHeld(s *Subtask, c *chain) (done bool, err error) {
	for _, h := range c.held {
		for more := true; more; {
			if more, err = h.pass(s, c); err != nil {
				return false, err
			}
			if more && !c.passing.hurried && !c.hasCapacity() {
				return false, nil
			}
		}
	}
	return true, nil
}

// hold adds records that wait at a target to the checkpoint, as in-flight records. They are older
// than the other in-flight records for that target, so they go first.
func (c *checkpoint) hold(subtask int, at topology.Target, records []record.Record) {
	held := heldAt(subtask, at, records)
	c.held++
	if planted.Is(planted.StoreHeldLast) {
		c.overtaken = append(c.overtaken, held)
		return
	}
	c.overtaken = slices.Insert(c.overtaken, 0, held)
}

func heldAt(subtask int, at topology.Target, records []record.Record) Overtaken {
	return Overtaken{Edge: NoEdge, From: subtask, To: subtask, Targets: []topology.Target{at}, Records: records}
}
