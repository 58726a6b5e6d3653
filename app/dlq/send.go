package dlq

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
)

const (
	// batchBytes limits the records of a transaction, unless a single record is larger.
	batchBytes = 16 << 20
	// defaultMessageBytes is Kafka's default of max.message.bytes.
	defaultMessageBytes = 1048588
	// The most that a record batch, a record and a header add to their contents.
	batchOverhead, recordOverhead, headerOverhead = 70, 32, 10
)

// sender writes the records of a run in transactions.
type sender struct {
	*run
	// writer is nil in a dry run.
	writer *writer
	// sent has the positions that must not be written again. Normally it is run.done, the progress
	// of all redrives so far. With Options.Again, it has only the positions of this run.
	sent *progress
	// limits has the size limit of each target topic.
	limits map[string]int
	// missed are the dead letters to copy because a fetch did not find their input record.
	missed []pending

	// The contents of the next transaction.
	records []*scan.Record
	// marks are the positions that the transaction records as written. letters counts its dead
	// letters, and bytes is the size of its records.
	marks          []Position
	letters, bytes int
}

// send writes the input records of the pending dead letters, in the order of their offsets. If
// retention has removed an input record, its dead letter is sent as a copy instead. Those copies go
// first, and the copies for records that a fetch did not find go last.
func (r *run) send(ctx context.Context) (err error) {
	s := &sender{run: r, sent: r.done, limits: map[string]int{}}
	if r.Again {
		s.sent = newProgress()
	}
	var expired, retained []pending
	for _, p := range r.pending {
		if target := r.target(p.origin); s.limits[target] == 0 {
			s.limits[target] = r.messageLimit(ctx, target)
		}
		if !r.retained(p.origin) {
			expired = append(expired, p)
		}
	}
	retained = slices.DeleteFunc(r.pending, func(p pending) bool { return !r.retained(p.origin) })
	if !r.DryRun {
		if s.writer, err = r.openWriter(ctx, s.limits); err != nil {
			return err
		}
		defer s.writer.close()
	}
	if err := s.sendCopies(ctx, expired); err != nil {
		return err
	}
	if err := s.fetch(ctx, retained, func(p *pending) Position { return p.origin }, s.addOriginal); err != nil {
		return err
	}
	if err := s.sendCopies(ctx, s.missed); err != nil {
		return err
	}
	return s.commit(ctx)
}

// messageLimit returns the size of the largest record batch that the topic and a request take.
func (r *run) messageLimit(ctx context.Context, topic string) int {
	n, err := strconv.Atoi(r.settings(ctx, topic)[maxMessageBytes])
	if err != nil {
		n = defaultMessageBytes
	}
	if room, isStrict := r.Client.Options.RequestRoom(); isStrict {
		n = min(n, room)
	}
	return min(max(n, 512), 64<<20) // the range that the client supports
}

// sendCopies sends dead letters in place of their input records.
func (s *sender) sendCopies(ctx context.Context, letters []pending) error {
	slices.SortFunc(letters, func(a, b pending) int { return a.at.compare(b.at) })
	return s.fetch(ctx, letters, func(p *pending) Position { return p.at }, func(p *pending, r *scan.Record) {
		if r == nil {
			s.report.skip(gone, p.at)
			return
		}
		l, _ := parseLetter(s.topics[p.at.Topic], r) // it was a dead letter at the first reading
		s.add(p, s.assumedOrigin(p), l.original())
	})
}

// assumedOrigin returns the origin of p with a topic ID. If the dead letter names none, and its
// origin lies before the first retained offset of the current topic, retention is assumed to have
// deleted the record from that topic. The origin then gets that topic's ID.
func (s *sender) assumedOrigin(p *pending) Position {
	origin, t := p.origin, s.topics[p.origin.Topic]
	if origin.TopicID.IsZero() && int(origin.Partition) < len(t.Spans) && origin.Offset < t.Spans[origin.Partition].From {
		origin.TopicID = t.ID
	}
	return origin
}

// fetch calls visit with each dead letter and the record at its position, or nil if there is none.
// The positions must be sorted. fetch commits whenever a transaction is full.
func (s *sender) fetch(
	ctx context.Context, letters []pending, position func(*pending) Position, visit func(*pending, *scan.Record),
) error {
	var records []*scan.Record
	var fetched Position // the records cover its partition up to its offset
	for i := range letters {
		at := position(&letters[i])
		// Fetch until the records cover the wanted offset. One fetch often serves many dead
		// letters.
		for at.Topic != fetched.Topic || at.Partition != fetched.Partition || at.Offset >= fetched.Offset {
			t := s.topics[at.Topic]
			cursor := s.Client.Cursor(t, scan.Only(at.Partition, scan.Span{From: at.Offset, To: t.Spans[at.Partition].To}))
			var err error
			if records, err = cursor.Next(ctx); err != nil {
				return err
			}
			fetched = Position{Topic: at.Topic, Partition: at.Partition, Offset: cursor.Position(at.Partition)}
		}
		for len(records) > 0 && records[0].Offset < at.Offset {
			records = records[1:]
		}
		if len(records) > 0 && records[0].Offset == at.Offset {
			visit(&letters[i], records[0])
		} else {
			visit(&letters[i], nil)
		}
		s.Show(fmt.Sprintf("redriving: %d of %d dead letters", s.report.Redriven, len(s.pending)))
		if s.letters >= s.Batch || s.bytes >= batchBytes {
			if err := s.commit(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// addOriginal adds r, the record at the origin of p, to the next transaction. If r is nil or is not
// the input record of p, the dead letter is queued to be sent as a copy if that is allowed, and
// skipped otherwise.
func (s *sender) addOriginal(p *pending, r *scan.Record) {
	origin := p.origin
	origin.TopicID = s.topics[origin.Topic].ID
	switch {
	case r != nil && p.stemsFrom(r, origin.TopicID):
		s.add(p, origin, r)
	case s.mayCopy(p):
		s.missed = append(s.missed, *p)
	default:
		s.skipGone(p)
	}
}

// stemsFrom reports whether r, which is at the origin of p in the topic with the given ID, is the
// input record. Without topic IDs, only the contents can show that the topic was recreated. If the
// record was changed before it failed (isCopy is false), the contents of the dead letter may differ
// from those of the input record, so equal timestamps suffice.
func (p *pending) stemsFrom(r *scan.Record, id record.TopicID) bool {
	if !id.IsZero() && id == p.origin.TopicID {
		return true
	}
	return contentHash(r) == p.hash || !p.isCopy && r.Timestamp.UnixMilli() == p.timestamp
}

// add puts the input record of p into the next transaction, unless it has been written before. It
// marks the origin as written. If the dead letter has no topic ID, its origin is ambiguous once the
// topic is recreated, so the position of the dead letter is marked too.
func (s *sender) add(p *pending, origin Position, original *scan.Record) {
	if !s.sent.has(origin) && !s.sent.has(p.at) {
		out := s.outgoing(p, original)
		size := detach(out)
		if size+batchOverhead > s.limits[out.Topic] {
			s.report.skip(tooLarge, p.at)
			return
		}
		s.records, s.bytes = append(s.records, out), s.bytes+size
		s.mark(origin)
	}
	if p.origin.TopicID.IsZero() && !s.sent.has(p.at) {
		s.mark(p.at)
	}
	s.letters++
}

// detach copies the contents of r, so that r does not keep a whole fetch in memory. It returns the
// most bytes that r takes in a batch.
func detach(r *scan.Record) int {
	r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
	size := recordOverhead + len(r.Key) + len(r.Value)
	for i, h := range r.Headers {
		r.Headers[i].Value = bytes.Clone(h.Value)
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return size
}

func (s *sender) mark(p Position) {
	s.sent.add(p)
	s.marks = append(s.marks, p)
}

// commit writes the next transaction and counts its contents in the report.
func (s *sender) commit(ctx context.Context) error {
	if s.writer != nil && len(s.marks) > 0 {
		if err := s.writer.commit(ctx, s.records, s.marks); err != nil {
			return err
		}
	}
	for _, r := range s.records {
		s.report.Records[r.Topic]++
	}
	s.report.Redriven += s.letters
	s.records, s.marks, s.letters, s.bytes = nil, nil, 0, 0
	return nil
}
