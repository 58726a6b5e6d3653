package task

import (
	"slices"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// One input record can change a row several times on its way through the plan, as when a join
// retracts a result and then emits the new one. A netted output hides those intermediate values
// from its consumers. An earlier step, sink.NAME.net, emits only the last row of each key at each
// barrier. At an unsettled barrier (see doc.go), that row may still be an intermediate one. So the
// output holds the rows until a settled barrier, and again writes only the last one of each key.

// maxNettedBytes is the memory for the rows of all netted outputs of a subtask, in equal shares. An
// output that exceeds its share drops the rows that later ones replace. If it still uses more than
// half of its share, it writes all rows at once.
const maxNettedBytes = 8 << 20

// nettedOutput holds the rows that one chain has for a netted output, until a settled barrier has passed
// that chain. The rows are encoded, so a checkpoint stores them as in-flight records for their topic.
type nettedOutput struct {
	chain, output int
	// shared is true if the output holds no rows and writes them at once. That is so if another
	// chain writes the output too, because a held row could then replace a newer one. It is also so
	// in chain 0, which cannot take in-flight records after a restore.
	shared bool
	rows   record.Batch
	// unsettled is true if rows from an unsettled barrier may be held, or may still arrive. It
	// starts as true after a restore of in-flight records (Options.Paused), which may include such
	// rows.
	unsettled bool
	// stored is true if the last barrier has left rows here.
	stored bool
	// overflow counts the rows since the last barrier that were written at once, because the output
	// is shared or its memory was full.
	overflow int64
}

// nettedFor returns nil unless c writes an output that is netted.
func (c *chain) nettedFor(output int) *nettedOutput {
	for _, n := range c.netted {
		if n.output == output {
			return n
		}
	}
	return nil
}

// addNetted notes that c writes a netted output.
func addNetted(s *Subtask, c *chain, output int) {
	if c.nettedFor(output) != nil {
		return
	}

	// Chain 0 cannot take in-flight records.
	n := &nettedOutput{chain: c.index, output: output, shared: c.index == 0, unsettled: s.opts.Paused}
	for _, other := range s.netted {
		if other.output == output {
			other.shared, n.shared = true, true
			other.unsettled, n.unsettled = false, false
		}
	}
	c.netted, s.netted = append(c.netted, n), append(s.netted, n)
}

// add holds rows, or writes them if there is no memory. Once it has had to write, it writes all
// further rows until the next barrier. A record without a key is no row, and never waits.
func (n *nettedOutput) add(s *Subtask, records []record.Record) error {
	if n.shared || n.overflow > 0 {
		n.overflow += int64(len(records))
		return s.write(n.chain, n.output, records)
	}

	for i := range records {
		if records[i].Key != nil {
			n.rows.Keep(&records[i])
		} else if err := s.write(n.chain, n.output, records[i:i+1]); err != nil {
			return err
		}
	}

	limit := maxNettedBytes / len(s.netted)
	if n.rows.Bytes <= limit {
		return nil
	}
	n.dropReplaced(s.opts.Plan.Groups)
	if n.rows.Bytes <= limit/2 {
		return nil
	}
	n.overflow = int64(len(n.rows.Records))
	return n.flush(s)
}

// dropReplaced keeps only the last row of each key. The step sink.NAME.net emits at most one row per
// key and barrier, so there is something to drop only after an unsettled barrier.
func (n *nettedOutput) dropReplaced(groups int) {
	if !n.unsettled {
		return
	}

	placeOf := func(r *record.Record) rowPlace { return rowPlace{topology.EnsureGroup(r, groups), string(r.Key)} }
	all, last := n.rows, map[rowPlace]int{}
	for i := range all.Records {
		last[placeOf(&all.Records[i])] = i
	}

	n.rows = record.Batch{}
	for i := range all.Records {
		if r := &all.Records[i]; last[placeOf(r)] == i {
			n.rows.Keep(r)
		}
	}
	all.Reset()
}

func (n *nettedOutput) flush(s *Subtask) error {
	defer n.rows.Reset()
	if len(n.rows.Records) == 0 {
		return nil
	}
	return s.write(n.chain, n.output, n.rows.Records)
}

// pass writes the rows if the barrier of cp is settled. Otherwise they stay, and cp stores a copy.
// cp.asksToSettle then makes the coordinator pause the sources and ask for a settled barrier.
func (n *nettedOutput) pass(s *Subtask, cp *checkpoint, unsettled bool) error {
	n.dropReplaced(s.opts.Plan.Groups)
	// Between two settled barriers, each key gets only its final row, so writing it early is
	// harmless. If this barrier or the previous one is unsettled, the rows that were written at
	// once may be intermediate results, and the user gets a notice.
	if n.overflow > 0 && (unsettled || n.unsettled) {
		countAtOutput(s, n.output, notice.UnsettledWritten, n.overflow)
		cp.asksToSettle = cp.asksToSettle || unsettled
	}
	n.unsettled, n.overflow = unsettled, 0
	wasStored := n.stored
	n.stored = unsettled && len(n.rows.Records) > 0
	if !n.stored {
		return n.flush(s)
	}

	// One unsettled barrier is normal. Count a notice only if the coordinator had asked for a
	// settled one (cp.patient), or if the previous barrier has left rows here too.
	if cp.patient || wasStored {
		countAtOutput(s, n.output, notice.UnsettledHeld, int64(len(n.rows.Records)))
	}
	var own record.Batch // never reset, because the checkpoint keeps referring to its memory
	own.KeepAll(n.rows.Records)
	cp.hold(s.opts.Index, topology.Target{Kind: topology.ToOutput, Index: n.output}, own.Records)
	cp.asksToSettle = true
	return nil
}

func countAtOutput(s *Subtask, output int, as notice.Cause, rows int64) {
	s.stats.Notices.Of(s.opts.Plan.Outputs[output].Name).Add(as, rows)
}

// hold adds records that wait at a target to the checkpoint, as in-flight records. They are older
// than the other in-flight records for that target, so they go first.
func (c *checkpoint) hold(subtask int, at topology.Target, records []record.Record) {
	held := Overtaken{NoEdge, subtask, subtask, []topology.Target{at}, records}
	if planted.Is(planted.StoreHeldLast) {
		c.overtaken = append(c.overtaken, held)
		return
	}
	c.overtaken = slices.Insert(c.overtaken, 0, held)
}
