package trialschema

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/tool/embedded"
)

// These limit what is copied from the configured registry: the versions of one subject, and the
// number and size of all schemas. maxVersions equals the number of versions that a source searches.
const (
	maxVersions    = 100
	maxCopied      = 10_000
	maxCopiedBytes = 256 << 20
)

// copier copies schemas with their IDs and version numbers, so that records of the real topic can be
// read as well. It sends only GET requests.
type copier struct {
	from  *registry.Client
	to    *embedded.Registry
	seen  map[version]bool
	bytes int
}

type version struct {
	subject string
	number  int
}

// subject copies the newest versions of a subject, and also the version that the pipeline asks for.
// The parameter named is the number of that version, or is empty or "latest".
func (c *copier) subject(ctx context.Context, subject, named string) error {
	numbers, err := c.from.Versions(ctx, subject)
	if err == nil && len(numbers) == 0 {
		err = registry.ErrNotFound
	}
	if err != nil {
		return err
	}
	// The highest versions come first. A named version beyond the limit replaces the last one
	// within it.
	if number, _ := strconv.Atoi(named); slices.Index(numbers, number) >= maxVersions {
		numbers[maxVersions-1] = number
	}
	for _, number := range numbers[:min(len(numbers), maxVersions)] {
		if err := c.version(ctx, version{subject, number}); err != nil {
			return err
		}
	}
	return nil
}

// version copies a version after its references.
func (c *copier) version(ctx context.Context, v version) error {
	if c.seen[v] {
		return nil
	}
	c.seen[v] = true
	entry, err := c.from.Referenced(ctx, registry.Reference{Subject: v.subject, Version: v.number})
	if err != nil {
		return err
	}
	c.bytes += len(entry.Text)
	if c.bytes > maxCopiedBytes || len(c.seen) > maxCopied {
		return fmt.Errorf("the subjects and their references have more than %d schemas or %d MiB",
			maxCopied, maxCopiedBytes>>20)
	}
	for _, r := range entry.References {
		if err := c.version(ctx, version{r.Subject, r.Version}); err != nil {
			return err
		}
	}
	entry.Version = v.number
	return c.to.Seed(v.subject, entry)
}
