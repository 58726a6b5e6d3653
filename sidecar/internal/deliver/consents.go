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
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// A sink's topic may lose records that its destination lacks. One value of --accept-loss must cover
// all partitions, but an instance knows only the cursors of its own, and those of the others go on
// moving. So the incidents of a topic are numbered, and the ID in the flag stands for the number.
//
// A partition that starts with the flag for the first time notes that in the checkpoint store, with
// its end offset. The flag then covers the records before that offset, also after a crash, and no
// later ones. The next loss has the next number.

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
	End      int64 `json:"end"`
}

// grant is what --accept-loss permits in one partition during an attempt.
type grant struct {
	// The records before end may be lost.
	end int64
	// isNew is true if the partition has not started with this consent before.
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
	return gap.End <= g.end && (g.end > 0 || g.isNew)
}

// loadConsents gives each partition its grant, once per attempt.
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
		if p.grant.Load() != nil { // an earlier try has failed after this partition
			continue
		}
		g, err := known.grant(ctx, cluster, p.number)
		if err != nil {
			return err
		}
		p.grant.Store(&g)
	}
	return nil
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

// grant returns the grant of a partition, and notes a consent that is new to it.
func (in *incidents) grant(ctx context.Context, cluster *kafka.Cluster, partition int32) (g grant, err error) {
	isGiven := func(incident int) bool { return settings.AcceptsLoss(in.reader.settings, in.value(incident)) }
	used := in.latest[partition]
	// Other instances may have noted the open incident already, so it can be at or below accepted.
	for incident := in.accepted + 1; incident > used.Incident; incident-- {
		if isGiven(incident) {
			g.isNew = true
			if used, err = in.use(ctx, cluster, partition, incident); err != nil {
				return grant{}, err
			}
		}
	}

	if isGiven(used.Incident) {
		g.end = used.End
	}
	g.next = "--accept-loss=" + in.value(max(in.accepted, used.Incident)+1)
	return g, nil
}

// use notes that a partition starts with the consent to an incident.
func (in *incidents) use(
	ctx context.Context, cluster *kafka.Cluster, partition int32, incident int,
) (consentNote, error) {
	r := in.reader
	at := kafka.TopicPartition{Topic: r.sink.Topic, Partition: partition}
	ends, err := cluster.ListOffsets(ctx, []kafka.TopicPartition{at}, kafka.Latest, kafka.ReadUncommitted)
	if err != nil {
		return consentNote{}, unreadable(err)
	}

	n := consentNote{consentNoteVersion, r.Key, in.topicID, at.Topic, partition, incident, ends[at]}
	if r.catalog == nil {
		return n, nil
	}
	text, _ := json.Marshal(n) // these types always marshal
	key := fmt.Sprintf("%s %s %d", r.Key, in.value(incident), partition)
	return n, r.catalog.Notes(consentNotes).Create(ctx, key, string(text))
}
