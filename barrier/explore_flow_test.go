package barrier

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// This file is a model of barriers that overtake: of what they overtake in the channels of a
// subtask, and what becomes of it.

// overtaken is a record that was in flight at a checkpoint: subtask by says so, to would have got it.
type overtaken struct {
	by, to uint8
	effect
}

// flow is what a subtask has beside its receiving queues, where barriers may overtake.
type flow struct {
	// out are the queues to other instances.
	out [maxSubtasks][]message
	// restored is what was in flight at the checkpoint that the attempt goes on from. It comes before everything else.
	restored []effect
	// overdue is the newest barrier that has overtaken.
	overdue uint8
}

// flowSteps are the steps of subtask i that only barriers that overtake need.
func (p *process) flowSteps(cfg *config, i int, add func(k kind, j int, lost bool)) {
	s := &p.subs[i]
	for to := range cfg.subtasks {
		if out := s.flow.out[to]; len(out) > 0 &&
			(out[0].barrier.Checkpoint > 0 || !slices.ContainsFunc(p.subs[to].in[i], isRecord)) {
			add(stepTransfer, to, false)
		}
		if s.aligner.Owes(to) && indexOf(s.in[to], s.aligner.Next(to)) >= 0 {
			add(stepPull, to, false)
		}
	}
	if len(s.flow.restored) > 0 {
		add(stepReplay, 0, false)
	}
	if at := slices.IndexFunc(s.snapshots, func(sn snapshot) bool { return sn.checkpoint > s.flow.overdue }); at >= 0 &&
		!s.snapshots[at].barrier.Final {
		add(stepOvertake, 0, false)
	}
}

func isRecord(m message) bool { return m.barrier.Checkpoint == 0 }

func indexOf(queue []message, n record.CheckpointID) int {
	return slices.IndexFunc(queue, func(m message) bool { return m.barrier.Checkpoint == n })
}

// transfer takes a message from one end of a channel to the other.
func (p *process) transfer(from, to int) {
	out, s := &p.subs[from].flow.out[to], &p.subs[to]
	s.in[from] = push(s.in[from], (*out)[0])
	*out = (*out)[1:]
}

// overtake applies the alignment timeout to the oldest barrier that is still aligned. That barrier
// passes the last chain, and all outgoing in-flight records.
func (p *process) overtake(cfg *config, i int) {
	s := &p.subs[i]
	at := slices.IndexFunc(s.snapshots, func(sn snapshot) bool { return sn.checkpoint > s.flow.overdue })
	b := s.snapshots[at].barrier
	s.flow.overdue = uint8(b.Checkpoint)
	passes, err := s.aligner.Overtake(b)
	if err != nil {
		p.fail(err)
		return
	}
	if passes {
		s.passLast(b)
		s.record(b.Checkpoint, i, i, s.flow.restored)
	}
	for to := range cfg.subtasks {
		queue := s.flow.out[to]
		if at, first := indexOf(queue, b.Checkpoint), slices.IndexFunc(queue, isRecord); first >= 0 && first < at {
			before, left := ahead(queue, at)
			s.flow.out[to] = slices.Insert(left, first, queue[at])
			if cfg.bug != bugForgetSender {
				s.record(b.Checkpoint, i, to, before)
			}
		}
	}
}

// ahead returns the records before place at of a queue, and the queue without that place.
func ahead(queue []message, at int) (before []effect, left []message) {
	for _, m := range queue[:at] {
		if isRecord(m) {
			before = append(before, m.effect)
		}
	}
	return before, slices.Delete(slices.Clone(queue), at, at+1)
}

func (s *subtask) record(n record.CheckpointID, by, to int, effects []effect) {
	sn := s.snapshotOf(n)
	for _, e := range effects {
		sn.overtaken = push(sn.overtaken, overtaken{uint8(by), uint8(to), e})
	}
}

// pull takes a barrier that channel from owes out of its queue.
func (p *process) pull(cfg *config, i, from int) {
	s := &p.subs[i]
	queue := s.in[from]
	at := indexOf(queue, s.aligner.Next(from))
	b := queue[at].barrier
	before, left := ahead(queue, at)
	switch {
	case cfg.bug == bugLoseOvertaken && len(before) > 0:
		before = before[1:]
	case cfg.bug == bugRecordAfter:
		before, _ = ahead(push(queue, message{}), len(queue))
	}
	s.in[from] = left
	s.record(b.Checkpoint, i, i, before)
	if _, err := s.aligner.Arrive(from, b); err != nil {
		p.fail(err)
	}
}

// owesRecord says whether a channel that owes a barrier would deliver a record.
func (s *subtask) owesRecord(from int) bool { return s.aligner.Owes(from) && isRecord(s.in[from][0]) }

// replay processes the first of the restored records.
func (p *process) replay(i int) {
	s := &p.subs[i]
	e := s.flow.restored[0]
	s.flow.restored = s.flow.restored[1:]
	s.process(e)
}

// gathered says whether all is known that was in flight at the oldest checkpoint: its barrier has
// come out of every channel, and has left for the other instances or has overtaken what waits for
// them.
func (s *subtask) gathered(cfg *config) bool {
	n := record.CheckpointID(s.snapshots[0].checkpoint)
	for other := range cfg.subtasks {
		if s.aligner.last[other] < n || s.flow.overdue < uint8(n) && indexOf(s.flow.out[other], n) >= 0 &&
			!s.snapshots[0].barrier.Final {
			return false
		}
	}
	return true
}

// restored is what subtask to gets first: what it had received itself, then what had not come so far.
func (m manifest) restored(cfg *config, to uint8) (first []effect) {
	var later []effect
	for _, o := range m.overtaken {
		switch {
		case o.to != to:
		case (o.by == to) != (cfg.bug == bugRestoreLate):
			first = append(first, o.effect)
		default:
			later = append(later, o.effect)
		}
	}
	return append(first, later...)
}

func keyOf(b []byte, all []overtaken) []byte {
	b = append(b, byte(len(all)))
	for _, o := range all {
		b = append(b, o.by, o.to, o.source, o.record)
	}
	return b
}

func (f *flow) key(b []byte) []byte {
	b = append(b, f.overdue, byte(len(f.restored)))
	for _, e := range f.restored {
		b = append(b, e.source, e.record)
	}
	for _, out := range f.out {
		b = append(b, byte(len(out)))
		for _, m := range out {
			b = append(b, m.source, m.record, byte(m.barrier.Checkpoint))
		}
	}
	return b
}
