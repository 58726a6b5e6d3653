package deliver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
)

// A sink's topic may lose records that its destination lacks. One value of --accept-loss must cover
// all partitions, but an instance knows only the cursors of its own, and those of the others go on
// moving. So the incidents of a topic are numbered, and the ID in the flag stands for the number.
//
// A partition that starts with the flag for the first time notes that in the checkpoint store, with
// its cursor and its end offset. The flag then covers the records between them, also after a crash.
// It covers nothing for a destination that was emptied or set back since. The next loss has the next
// number.

const (
	// consentNotes is the kind of the notes in the checkpoint store.
	consentNotes       = "consents"
	consentNoteVersion = 1
)

// consentNote says that a partition has started with the consent to an incident. It is a stored format.
type consentNote struct {
	Version     int            `json:"version"`
	Destination string         `json:"destination"`
	TopicID     record.TopicID `json:"topic_id"`
	Topic       string         `json:"topic"`
	Partition   int32          `json:"partition"`
	// Incident counts from 1.
	Incident int   `json:"incident"`
	Cursor   int64 `json:"cursor"`
	End      int64 `json:"end"`
}

// grant is what --accept-loss permits in one partition during an attempt.
type grant struct {
	// The records before end may be lost.
	end int64
	// note is that of the consent, or zero. isNew is true until the partition has stored it.
	note  consentNote
	isNew bool
	// next is the flag that would accept a further loss.
	next string
}

// granted returns the grant of p, which is zero until loadConsents has succeeded.
func (p *partition) granted() grant {
	if g := p.grant.Load(); g != nil {
		return *g
	}
	return grant{}
}

// mayLose reports whether --accept-loss covers the record at an offset.
func (p *partition) mayLose(offset int64) bool { return offset < p.granted().end }

// acceptsGap implements consumer.Source.AcceptLoss. A recreated topic is left to resume, and to the
// restore of the cursors.
func (r *reader) acceptsGap(err error) bool {
	gap, isGap := errors.AsType[*consumer.GapError](err)
	if !isGap {
		return false
	}
	g := r.partition(gap.Partition).granted()
	if gap.Wanted < gap.First {
		return gap.First <= g.end
	}
	return gap.End <= g.end && g.note.Incident > 0
}

// loadConsents finds the consent of each partition, once per attempt. applyConsent then completes it.
func (r *reader) loadConsents(ctx context.Context, cluster *kafka.Cluster) error {
	if r.partitions[len(r.partitions)-1].grant.Load() != nil {
		return nil
	}
	ctx, cancel := r.starting(ctx)
	defer cancel()

	topic, err := cluster.Topic(ctx, r.sink.Topic)
	if err != nil {
		return unreadable(err)
	}
	known := incidents{reader: r, topicID: record.TopicID(topic.ID), latest: map[int32]consentNote{}}
	if err := known.read(ctx); err != nil {
		return err
	}
	for _, p := range r.partitions {
		p.grant.Store(new(known.grant(p.number)))
	}
	return nil
}

// applyConsent fits the grant to the cursor at which the partition is about to continue. isEmpty is
// true if the destination has no record of the partition.
func (p *partition) applyConsent(ctx context.Context, cluster *kafka.Cluster, cursor int64, isEmpty bool) error {
	g := p.granted()
	if g.isNew {
		g.note.Cursor, g.isNew = cursor, false
		if err := p.reader.storeConsent(ctx, cluster, &g.note); err != nil {
			return err
		}
	}
	if cursor < g.note.Cursor || isEmpty && cursor != g.note.Cursor {
		g.note = consentNote{}
	}
	g.end = g.note.End
	p.grant.Store(&g)
	return nil
}

// storeConsent gives n the end offset of its partition, and stores it.
func (r *reader) storeConsent(ctx context.Context, cluster *kafka.Cluster, n *consentNote) error {
	ctx, cancel := r.starting(ctx)
	defer cancel()

	at := kafka.TopicPartition{Topic: n.Topic, Partition: n.Partition}
	ends, err := cluster.ListOffsets(ctx, []kafka.TopicPartition{at}, kafka.Latest, kafka.ReadUncommitted)
	if err != nil {
		return unreadable(err)
	}
	n.End = ends[at]
	if r.catalog == nil {
		return nil
	}

	// An earlier try may have stored the note, and lost the response.
	notes := r.catalog.Notes(consentNotes)
	key := fmt.Sprintf("%s %s %s %d %d", n.Destination, n.Topic, n.TopicID, n.Partition, n.Incident)
	if stored, err := notes.Get(ctx, key); err != nil {
		return err
	} else if stored != "" {
		return json.Unmarshal([]byte(stored), n)
	}
	text, _ := json.Marshal(n) // these types always marshal
	return notes.Create(ctx, key, string(text))
}

// incidents has the consents that the partitions of a reader's topic have used.
type incidents struct {
	reader  *reader
	topicID record.TopicID
	// latest has the last note of each partition, and accepted is the highest Incident in any note.
	latest   map[int32]consentNote
	accepted int
}

func (in *incidents) read(ctx context.Context) error {
	r := in.reader
	if r.catalog == nil {
		return nil
	}
	texts, err := r.catalog.Notes(consentNotes).Texts(ctx)
	if err != nil {
		return err
	}

	for _, text := range texts {
		var n consentNote
		switch err := json.Unmarshal([]byte(text), &n); {
		case n.Version > consentNoteVersion:
			return fmt.Errorf("notes/%s in the checkpoint store has the version %d; upgrade Weir", consentNotes, n.Version)
		case err != nil:
			return fmt.Errorf("notes/%s in the checkpoint store is damaged; remove it: %w", consentNotes, err)
		case n.Topic != r.sink.Topic || n.TopicID != in.topicID:
			continue
		}
		in.accepted = max(in.accepted, n.Incident)
		if n.Destination == r.Key && n.Incident > in.latest[n.Partition].Incident {
			in.latest[n.Partition] = n
		}
	}
	return nil
}

// value returns the value of --accept-loss for an incident.
func (in *incidents) value(incident int) string {
	r := in.reader
	return consent.Value(r.sink.Topic, consent.ID("delivery", r.settings.Job, in.topicID, incident))
}

// grant returns the grant of a partition, which covers no record yet.
func (in *incidents) grant(partition int32) (g grant) {
	r, used := in.reader, in.latest[partition]
	isGiven := func(incident int) bool { return r.settings.AcceptsLoss(in.value(incident)) }
	// Other instances may have noted the open incident already, so it can be at or below accepted.
	for incident := in.accepted + 1; incident > used.Incident; incident-- {
		if isGiven(incident) {
			g.isNew, used = true, consentNote{
				Version: consentNoteVersion, Destination: r.Key, TopicID: in.topicID, Topic: r.sink.Topic,
				Partition: partition, Incident: incident,
			}
		}
	}

	if isGiven(used.Incident) {
		g.note = used
	}
	g.next = "--accept-loss=" + in.value(max(in.accepted, used.Incident)+1)
	return g
}
