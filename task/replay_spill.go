package task

import (
	"slices"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// maxForwardedInMemory bounds the memory of forwarded records. Those are records that waited in the
// state of a step, and that the restore of an edited plan has turned into in-flight records for
// another target. The channels limit ordinary in-flight records, but nothing limits these. Beyond
// the bound, they wait on disk for their turn in the replay queue.
//
// A barrier does not overtake records on disk, so no checkpoint has to store them. All records for
// an output that the edit has removed (Output.Former) therefore go to disk, because the next
// attempt lacks that output and could not restore them.
const maxForwardedInMemory = 4 << 20

// AddOrSpill takes records of channel c of the file h. If the restore has forwarded them from the
// state of another step, or if an output has held them on disk, it may keep them in a temporary file
// in dir.
func (r *Replay) AddOrSpill(h *record.InFlight, c record.Channel, records []record.Record, dir string) error {
	// Forwarded records were never sent to a subtask, so c.To is negative for them. Input records
	// that are to be read again (IsReread) are not spilled either: Add keeps them in a queue of their
	// own.
	if c.To >= 0 && !h.IsHeldBlock() || topology.IsReread(c.Into) {
		r.Add(h, c, records)
		return nil
	}

	r.disk.Dir = dir
	// A temporary Replay sorts the records by subtask and target, so that only the new entries are
	// spilled. They all land in part.others, because c.To is not the number of the file.
	to := r.others
	if h.IsHeldBlock() {
		to = r.blocks
	}
	part := NewReplay(r.plan, r.runs)
	part.Add(h, c, records)
	for subtask, entries := range part.others {
		for i := range entries {
			if err := r.spill(&entries[i]); err != nil {
				return err
			}
		}
		to[subtask] = append(to[subtask], entries...)
	}
	return nil
}

// spill moves the records of an entry to disk. They stay in memory if the forwarded records so far
// fit into maxForwardedInMemory, unless they are for an output that the edit has removed.
func (r *Replay) spill(entry *Restored) error {
	content, err := exchange.AppendRecords(nil, 0, entry.Records) // take ignores the channel number 0
	r.forwardedBytes += len(content)
	former := entry.Target.Kind == topology.ToOutput && r.plan.Outputs[entry.Target.Index].Former
	if err != nil || r.forwardedBytes <= maxForwardedInMemory && !former {
		return err
	}

	entry.Records = nil
	entry.spilled, err = r.disk.Add(content)
	return err
}

func (r Restored) isSpilled() bool { return r.spilled != nil }

// take returns the records of r. It may be called once.
func (r Restored) take() ([]record.Record, error) {
	if !r.isSpilled() {
		return r.Records, nil
	}

	content, err := r.spilled.Take()
	if err != nil {
		return nil, err
	}
	return decodeRecords(content)
}

// decodeRecords reverses exchange.AppendRecords.
func decodeRecords(content []byte) (records []record.Record, _ error) {
	err := exchange.ReadRecords(content, func(_ uint32, b *record.Batch) error {
		records = append(records, b.Records...)
		return nil
	})
	return records, err
}

// hasSpilled reports whether records of the replay queue are on disk.
func (c *chain) hasSpilled() bool { return slices.ContainsFunc(c.ahead, Restored.isSpilled) }
