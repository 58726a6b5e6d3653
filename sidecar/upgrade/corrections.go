package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
)

// After the replay of a repair, the job rewrites the rows of its upsert topics that differ. This
// file previews those corrections, waits for them, and reports their outcome.

// Corrected is the outcome of a repair for one upsert topic.
type Corrected struct {
	Topic   string `json:"topic"`
	Changed int64  `json:"changed"`
	Deleted int64  `json:"deleted"`
	// Shortfalls say why rows may still be wrong.
	Shortfalls []string `json:"shortfalls,omitempty"`
	// Left is the number of keys that the repair could not correct.
	Left int64 `json:"left,omitempty"`
}

// CheckCorrected returns an error if a repair has left keys that it could not correct.
func CheckCorrected(topics []Corrected) error {
	var left []string
	for _, c := range topics {
		if c.Left > 0 {
			left = append(left, fmt.Sprintf("%d keys of topic %s", c.Left, c.Topic))
		}
	}
	if len(left) == 0 {
		return nil
	}
	return &RefusedError{Reason: "the job runs, but the repair could not correct " + strings.Join(left, " and ")}
}

func correctedBy(outcome *checkpoint.Repair) (list []Corrected) {
	if outcome == nil {
		return nil
	}
	for _, c := range outcome.Outputs {
		list = append(list, Corrected{c.Topic, c.Changed, c.Deleted, repair.Shortfalls(&c), repair.LeftKeys(&c)})
	}
	return list
}

// readRepair reads the rebuild request and then the last checkpoint. The job commits a checkpoint
// with the repair before it removes the request. In the opposite order, both reads could therefore
// miss a repair.
func (j *Job) readRepair(ctx context.Context) (repair.Orders, *checkpoint.Manifest, error) {
	orders, err := repair.ReadOrders(ctx, j.Catalog, "")
	if err != nil {
		return orders, nil, err
	}
	last, err := j.lastCommitted(ctx)
	return orders, last, err
}

// maxProgressPause is the longest time between two reads of a repair's progress.
const maxProgressPause = 2 * time.Second

// awaitRepair returns the outcome of a repair. It returns nil if the job has no such repair.
func (j *Job) awaitRepair(ctx context.Context, id string, progress Progress) (*checkpoint.Repair, error) {
	pause := backoff.Delay{Min: pollInterval, Max: maxProgressPause}
	for told := ""; ; {
		line, doubt := j.describeRepair(ctx, id)
		if doubt != nil {
			return nil, fmt.Errorf("nothing is corrected, because %w", doubt)
		}
		if line == "" {
			return j.Catalog.Repaired(ctx, id)
		}
		if s, _ := j.status(ctx); s == nil {
			line += "; the job does not answer"
		}

		if line != told && ctx.Err() == nil {
			progress(line)
			told = line
		}
		if pause.Sleep(ctx) != nil {
			return nil, fmt.Errorf("%w: %s", context.Cause(ctx), told)
		}
	}
}

// describeRepair returns a line about the progress of a repair, or "" unless it is requested or
// under way. doubt is an error if the replay has shown a risk that awaits the user's consent.
func (j *Job) describeRepair(ctx context.Context, id string) (line string, doubt error) {
	orders, last, err := j.readRepair(ctx)
	switch {
	case err != nil:
		return fmt.Sprintf("cannot read the last checkpoint: %v", err), nil
	case last.Repair != nil && last.Repair.ID == id:
		return orders.Describe(last.Repair), orders.Doubt(last.Repair)
	case orders.Request.Pending(time.Now()) && orders.Request.ID == id:
		return "waiting for the replay to begin", nil
	}
	return "", nil
}

// AwaitCorrections returns when the job has corrected its upsert topics. Call it after Await has
// returned.
func (r *Rollback) AwaitCorrections(ctx context.Context, progress Progress) error {
	outcome, err := r.job.awaitRepair(ctx, checkpoint.RollbackID(r.last.Savepoint.Replayed), progress)
	r.Corrected = correctedBy(outcome)
	if err != nil || outcome == nil {
		return err
	}
	if doubt := repair.CheckReplay(outcome, nil); doubt != nil {
		return &RefusedError{Reason: "the job is rolled back, but has deleted no row and may have wrong ones, because " +
			doubt.Error() + "; weir rebuild --from the savepoint corrects them"}
	}
	return nil
}

// previewCorrections tells for each upsert topic whether the rollback corrects it.
func (r *Rollback) previewCorrections(ctx context.Context) {
	job := r.repairJob()
	s, corrections := job.Settings, job.Corrections(r.saved.Savepoint)

	for i := range r.Outputs {
		o := &r.Outputs[i]
		at := slices.IndexFunc(corrections, func(c checkpoint.Correction) bool { return c.Topic == o.Topic })
		o.Kept, o.NotKept = slices.Contains(r.selection.Keep, o.Topic), r.selection.Reasons[o.Topic]
		switch {
		case o.Kept:
			o.Rewritten, o.Delivered, o.AppendedTo = false, false, ""
		case at >= 0 && r.Stage == Manual:
			o.Uncorrected = "a start with --from-savepoint deletes no row"
		case at >= 0:
			c := &corrections[at]
			c.Denied = c.Skipped == "" && r.job.mayNotRead(ctx, c.Topic)
			if reasons := repair.Shortfalls(c); len(reasons) > 0 {
				o.Uncorrected = reasons[0]
			}
			o.Corrected = o.Uncorrected == ""
		case s.Graph.SinkOf(o.Topic) != nil && s.Graph.SinkOf(o.Topic).Route != nil:
			o.Uncorrected = "its sink has topic_from"
		}
	}
}

// mayNotRead reports whether the brokers deny permission to fetch from the topic. It returns false
// for all other errors, because those must not keep a rollback from starting.
func (j *Job) mayNotRead(ctx context.Context, topic string) bool {
	ctx, cancel := context.WithTimeout(ctx, j.Settings.Timeouts.Start)
	defer cancel()
	client, err := scan.Open(ctx, j.Settings.Kafka)
	if err != nil {
		return false
	}
	defer client.Close()

	t, err := client.Describe(ctx, topic)
	if err == nil {
		_, err = client.Cursor(t, t.Spans).Next(ctx)
	}
	return scan.IsDenied(err)
}
