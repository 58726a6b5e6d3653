package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/remote/store/contract"
)

// Release is a pipeline together with the binary that runs it.
type Release struct {
	// Revision is that of the pipeline. It is empty if the earlier release is unknown: either the
	// binary reports no version, or a starting job has recorded the upgrade itself, and cannot compute
	// the revision of the earlier binary.
	Revision string `json:"revision,omitempty"`
	// Version is that of the binary. It is empty if any version will do.
	Version string `json:"version,omitempty"`
}

// Matches reports whether an instance with the given revision and version runs r.
func (r Release) Matches(revision, version string) bool {
	return r.Revision == revision && (r.Version == "" || r.Version == version)
}

// String names the release in messages.
func (r Release) String() string {
	switch {
	case r.Revision == "":
		return "the earlier release of Weir"
	case r.Version == "":
		return "revision " + r.Revision
	}
	return fmt.Sprintf("revision %s on Weir %s", r.Revision, r.Version)
}

// Upgrade records the savepoint from before a change of pipeline or binary. It is stored as
// <job>/upgrades/<number>.json, and is never collected.
type Upgrade struct {
	Created time.Time `json:"created"`
	From    Release   `json:"from"`
	To      Release   `json:"to"`
	// Savepoint is the name of the savepoint, and Digest is its Saved.Digest.
	Savepoint string `json:"savepoint"`
	Digest    string `json:"savepoint_blake3"`
	// Instances is the number of instances before the upgrade.
	Instances int `json:"instances"`
	// Written has, for each output topic, the sum of its last stable offsets just before the
	// savepoint. A rollback subtracts it from the current sum, to show how much was written since.
	Written map[string]int64 `json:"written,omitempty"`
}

func (u *Upgrade) validate() error {
	var f faults
	f.add(u.To.Revision == "", "no revision to upgrade to")
	f.add(!contract.ValidElement(u.Savepoint) || !digest.Valid(u.Digest), "savepoint %q: bad name or digest", u.Savepoint)
	f.add(u.Instances < 1, "%d instances: must be at least 1", u.Instances)
	return errors.Join(f...)
}

func (c *Catalog) upgradesFolder() string { return c.job + "/upgrades" }

// RecordUpgrade stores u as the newest upgrade. It fails with ErrExists if another process records
// an upgrade at the same time.
func (c *Catalog) RecordUpgrade(ctx context.Context, u *Upgrade) error {
	numbers, err := c.upgradeNumbers(ctx)
	if err != nil {
		return err
	}
	return c.writeDocument(ctx, c.upgradeFile(slices.Max(append(numbers, 0))+1), u)
}

func (c *Catalog) upgradeFile(number int) string {
	return fmt.Sprintf("%s/%06d.json", c.upgradesFolder(), number)
}

// upgradeNumbers returns the numbers of the job's upgrades in ascending order.
func (c *Catalog) upgradeNumbers(ctx context.Context) (numbers []int, err error) {
	names, err := c.store.List(ctx, c.upgradesFolder())
	if err != nil {
		return nil, fmt.Errorf("listing the upgrades of %s: %w", c.job, err)
	}
	for _, name := range names {
		var n int
		if _, err := fmt.Sscanf(path.Base(name), "%d.json", &n); err == nil && c.upgradeFile(n) == name {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, nil
}

// FindUpgrade returns the newest upgrade that match accepts, or nil. It searches from newest to
// oldest, and fails with ErrUnreadable at a file that it cannot decode. Skipping that file could
// select an older upgrade, and so the wrong savepoint.
func (c *Catalog) FindUpgrade(ctx context.Context, match func(*Upgrade) bool) (*Upgrade, error) {
	numbers, err := c.upgradeNumbers(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range slices.Backward(numbers) {
		u := new(Upgrade)
		switch err := c.readDocument(ctx, c.upgradeFile(n), u); {
		case errors.Is(err, ErrVersion):
			return nil, fmt.Errorf("%w; use the version of Weir that wrote it", err)
		case errors.Is(err, ErrUnreadable):
			return nil, fmt.Errorf("%w; restore that file from a copy, or delete it: its savepoint stays, "+
				"and weir run --from-savepoint restores it", err)
		case err != nil:
			return nil, err
		}
		if match(u) {
			return u, nil
		}
	}
	return nil, nil
}
