package inputs

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/mutablenotes"
	"github.com/weirstream/weir/topology"
)

// A topic that a source's pattern matches may be deleted while the job runs. The job may go on
// without it if it had read the topic to its end. Once the topic is gone, nobody can ask for that
// end, so the job stores the last one that it saw.

const deletionVersion = 1

// Deletion is what a running job has last seen of a matching topic that was then deleted. It is a
// stored format.
type Deletion struct {
	Version int `json:"version"`
	// Source is the name that the topic's source has in stored positions, such as SOURCE/TOPIC.
	Source  string         `json:"source"`
	TopicID record.TopicID `json:"topic_id"`
	// Since is when the job first found the topic missing.
	Since time.Time `json:"since"`
	// Ends has the last high watermark of each partition.
	Ends map[int32]int64 `json:"ends"`
}

// ReadBy reports whether positions have reached the end of every partition of the deleted topic. It
// returns false if d is nil, or if d and the positions differ in their partitions or their topic
// ID.
func (d *Deletion) ReadBy(positions []record.Position) bool {
	if d == nil {
		return false
	}

	reached := 0
	for _, p := range positions {
		if p.Source != d.Source {
			continue
		}
		end, known := d.Ends[p.Partition]
		if !known || p.Offset < end || d.TopicID.Replaces(p.TopicID) {
			return false
		}
		reached++
	}
	return reached == len(d.Ends)
}

// WithoutDeleted returns positions without those in deleted topics. planned has the sources of the
// plan, which lists only the existing topics of a pattern. A topic counts as deleted if the pipeline
// g would still read it, but planned lacks it.
func WithoutDeleted(g *topology.Graph, planned []topology.Source, positions []record.Position) []record.Position {
	exists := map[string]bool{}
	for _, source := range planned {
		exists[source.Topic] = true
	}
	isDeleted := func(p record.Position) bool { return !exists[p.Topic] && Continues(g, p) }
	return slices.DeleteFunc(slices.Clone(positions), isDeleted)
}

// ConfirmAfter returns how long a topic that the job has read must be gone before the job believes
// that. The parameter missing is the time after which the consumer would fail the attempt for a
// missing topic, so the result is shorter.
func ConfirmAfter(missing time.Duration) time.Duration { return missing / 2 }

// Deletions holds a Deletion in the checkpoint store until no checkpoint has its topic any more.
type Deletions struct{ notes mutablenotes.Notes }

// DeletionsOf returns the deletions of a job.
func DeletionsOf(c *checkpoint.Catalog) Deletions { return Deletions{mutablenotes.Of(c, "deletions")} }

// Put stores d in place of any other deletion of its source. If that one is for the same topic,
// each partition keeps the higher of the two ends. d may come from a coordinator that has been
// replaced, and its lower ends could make unread records look read.
func (all Deletions) Put(ctx context.Context, d Deletion) error {
	before, err := all.Get(ctx, d.Source)
	if err != nil {
		return err
	}
	if before != nil && before.TopicID == d.TopicID && before.Ends != nil {
		for partition, end := range d.Ends {
			before.Ends[partition] = max(before.Ends[partition], end)
		}
		d.Ends = before.Ends
	}

	d.Version = deletionVersion
	text, err := json.Marshal(d)
	if err != nil {
		return err
	}
	return all.notes.Replace(ctx, d.Source, string(text))
}

// Get returns the deletion of a source, or nil.
func (all Deletions) Get(ctx context.Context, source string) (*Deletion, error) {
	text, err := all.notes.Get(ctx, source)
	return parseDeletion(text), err
}

// Remove removes the deletion of a source, if there is one.
func (all Deletions) Remove(ctx context.Context, source string) error {
	return all.notes.Remove(ctx, source)
}

// KeepOnly removes each Deletion whose Source is not in sources.
func (all Deletions) KeepOnly(ctx context.Context, sources []string) error {
	notes, err := all.notes.All(ctx)
	for _, note := range notes {
		if d := parseDeletion(note.Text); err == nil && d != nil && !slices.Contains(sources, d.Source) {
			err = all.Remove(ctx, d.Source)
		}
	}
	return err
}

// parseDeletion returns nil for a text that it does not understand. The topic then counts as having
// had unread records, so the job stops unless that loss is accepted.
func parseDeletion(text string) *Deletion {
	var d Deletion
	if json.Unmarshal([]byte(text), &d) != nil || d.Version != deletionVersion {
		return nil
	}
	return &d
}
