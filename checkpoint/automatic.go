package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/record"
)

// Automatic records the savepoint that a job keeps before an edit or a rebuild. It is stored as
// <job>/upgrades/<name of the savepoint>.json.
//
// At first the savepoint is only this record, which makes Collect keep its checkpoint. The files of
// the checkpoint are copied into a real savepoint only when the savepoint is first used.
type Automatic struct {
	Checkpoint record.CheckpointID `json:"checkpoint"`
	Run        string              `json:"run"`
	Taken      time.Time           `json:"taken"`
	// Revision is that of the pipeline which took the checkpoint.
	Revision string `json:"revision"`
	// Files and Bytes are the size of the checkpoint.
	Files int   `json:"files"`
	Bytes int64 `json:"bytes"`
}

func (a *Automatic) validate() error {
	var f faults
	_, isRun := RunAttempt(a.Run)
	f.add(a.Checkpoint < 1 || !isRun, "checkpoint %d of run %q: bad number or run", a.Checkpoint, a.Run)
	f.add(a.Revision == "", "no revision")
	return errors.Join(f...)
}

// Name returns the name of the savepoint.
func (a *Automatic) Name() string { return AutomaticName(Ref{Checkpoint: a.Checkpoint, Run: a.Run}) }

// AutomaticName returns the name for the automatic savepoint of a checkpoint. Names sort by age.
func AutomaticName(ref Ref) string {
	return fmt.Sprintf("before-change-%010d-%.6s", ref.Checkpoint, digest.Of([]byte(ref.Run)))
}

var automaticName = regexp.MustCompile(`^before-change-[0-9]{10,}-[0-9a-f]{6}$`)

// IsAutomatic reports whether name has the form of an automatic savepoint.
func IsAutomatic(name string) bool { return automaticName.MatchString(name) }

func (c *Catalog) automaticFile(name string) string { return c.upgradesFolder() + "/" + name + ".json" }

// KeepAutomatic makes a committed checkpoint an automatic savepoint, and returns its name. It
// writes one small file. If the checkpoint has a record already, that record stays.
func (c *Catalog) KeepAutomatic(ctx context.Context, m *Manifest, revision string) (string, error) {
	a := &Automatic{Checkpoint: m.Checkpoint, Run: m.Run, Taken: m.Created, Revision: revision, Bytes: m.inlineBytes()}
	for _, b := range m.Blobs() {
		a.Files++
		a.Bytes += b.Size
	}

	err := c.writeDocument(ctx, c.automaticFile(a.Name()), a)
	if errors.Is(err, ErrExists) {
		err = nil
	}
	return a.Name(), err
}

// Automatic returns the record of an automatic savepoint, or nil if the job has none of that name.
func (c *Catalog) Automatic(ctx context.Context, name string) (*Automatic, error) {
	if !IsAutomatic(name) {
		return nil, nil
	}
	return readOptional[Automatic](ctx, c, c.automaticFile(name))
}

// AutomaticNames returns the names of the job's automatic savepoints, newest first.
func (c *Catalog) AutomaticNames(ctx context.Context) ([]string, error) {
	files, err := c.store.List(ctx, c.upgradesFolder())
	if err != nil && !lacksTopic(err) { // a store in Kafka is empty until its topic exists
		return nil, fmt.Errorf("listing the automatic savepoints of %s: %w", c.job, err)
	}
	return c.automaticAmong(files), nil
}

// automaticAmong returns the names of the automatic savepoints whose records are among the listed
// files, newest first. The directory also holds the records of upgrades, which have other names.
func (c *Catalog) automaticAmong(files []string) (names []string) {
	folder := c.upgradesFolder()
	for _, file := range files {
		name := strings.TrimSuffix(path.Base(file), ".json")
		if strings.HasPrefix(file, folder) && IsAutomatic(name) && file == c.automaticFile(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	slices.Reverse(names)
	return names
}

// unwrittenAmong returns the names of the automatic savepoints that have no savepoint.json among
// the listed files. They have no files of their own yet, and so still need their checkpoints.
func (c *Catalog) unwrittenAmong(files []string) []string {
	return slices.DeleteFunc(c.automaticAmong(files), func(name string) bool {
		return slices.Contains(files, path.Join(c.savepointsFolder(), name, savepointFile))
	})
}

// RemoveAutomatic deletes an automatic savepoint. It removes the record last, so that another call
// can finish after a crash.
func (c *Catalog) RemoveAutomatic(ctx context.Context, name string) error {
	if !IsAutomatic(name) {
		return fmt.Errorf("%q cannot be an automatic savepoint: %w", name, ErrName)
	}
	if err := c.DiscardSavepoint(ctx, name); err != nil {
		return err
	}
	if _, err := c.sweepSavepoints(ctx, time.Now(), IsAutomatic); err != nil {
		return err
	}
	return c.store.Remove(ctx, c.automaticFile(name))
}
