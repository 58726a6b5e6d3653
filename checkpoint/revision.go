package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"

	"github.com/weirstream/weir/record"
)

// A revision marker, <job>/revisions/v1-<attempt>-<revision>, says that a revision has taken
// checkpoints from that attempt on. The Raft log also has the job's revision, but a new cluster
// starts with an empty log, and learns the revision from the marker. Only the marker's name is read.
var revisionMarker = regexp.MustCompile(`/revisions/v1-[0-9]{18}-([0-9a-f]+)$`)

// revisionMarkers returns the names of the job's markers, oldest first.
func (c *Catalog) revisionMarkers(ctx context.Context) ([]string, error) {
	names, err := c.store.List(ctx, c.job+"/revisions")
	if err != nil {
		return nil, fmt.Errorf("listing the revisions of %s: %w", c.job, err)
	}
	return slices.DeleteFunc(names, func(name string) bool { return !revisionMarker.MatchString(name) }), nil
}

// newestRevision returns the revision in the name of the last of the sorted markers, or "".
func newestRevision(markers []string) string {
	if len(markers) == 0 {
		return ""
	}
	return revisionMarker.FindStringSubmatch(markers[len(markers)-1])[1]
}

// LastRevision returns the revision of the latest attempt that MarkRevision has recorded, or "".
func (c *Catalog) LastRevision(ctx context.Context) (string, error) {
	markers, err := c.revisionMarkers(ctx)
	return newestRevision(markers), err
}

// MarkRevision records the revision of an attempt, and removes the markers of earlier attempts. It
// writes nothing if LastRevision returns that revision already.
func (c *Catalog) MarkRevision(ctx context.Context, attempt record.Attempt, revision string) error {
	markers, err := c.revisionMarkers(ctx)
	if err != nil || newestRevision(markers) == revision {
		return err
	}
	name := path.Join(c.job, "revisions", fmt.Sprintf("v1-%018d-%s", attempt, revision))
	if !revisionMarker.MatchString(name) {
		return fmt.Errorf("revision %q of attempt %d: %w", revision, attempt, ErrName)
	}
	if _, err := c.store.Create(ctx, name, []byte(revision)); err != nil {
		return fmt.Errorf("storing %s: %w", name, err)
	}
	for _, older := range markers {
		if older < name {
			err = errors.Join(err, c.store.Remove(ctx, older))
		}
	}
	return err
}
