package checkpoint

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// viewFileLifetime is the age at which Collect removes a ViewFile. Without this limit, the
// files of a view that was removed from the pipeline would stay forever.
const viewFileLifetime = 7 * 24 * time.Hour

// ViewFile is a snapshot of a view. It is a cache that belongs to no checkpoint, and may be removed at
// any time. It is stored as <job>/views/<Created in Unix milliseconds>-<Label>.
type ViewFile struct {
	Created time.Time
	// Label is chosen by the caller, and describes the snapshot. This package does not interpret
	// it.
	Label string
}

// viewFileName matches the name of a ViewFile. Its groups are Created in Unix milliseconds and
// Label.
var viewFileName = regexp.MustCompile(`^([0-9]{13})-([^/]+)$`)

func (c *Catalog) viewsFolder() string { return c.job + "/views" }

func (c *Catalog) nameOfViewFile(f ViewFile) string {
	return fmt.Sprintf("%s/%013d-%s", c.viewsFolder(), f.Created.UnixMilli(), f.Label)
}

func (c *Catalog) parseViewFile(name string) (ViewFile, bool) {
	parts := viewFileName.FindStringSubmatch(strings.TrimPrefix(name, c.viewsFolder()+"/"))
	if parts == nil {
		return ViewFile{}, false
	}
	millis, _ := strconv.ParseInt(parts[1], 10, 64) // 13 digits fit
	return ViewFile{time.UnixMilli(millis), parts[2]}, true
}

// ViewFiles returns the snapshots of all views, oldest first.
func (c *Catalog) ViewFiles(ctx context.Context) (files []ViewFile, _ error) {
	names, err := c.store.List(ctx, c.viewsFolder())
	for _, name := range names {
		if f, ok := c.parseViewFile(name); ok {
			files = append(files, f)
		}
	}
	return files, err
}

// CreateViewFile stores the file at path, which must never change again.
func (c *Catalog) CreateViewFile(ctx context.Context, f ViewFile, path string) error {
	_, err := c.store.CreateFrom(ctx, c.nameOfViewFile(f), path)
	return err
}

// OpenViewFile opens f for reading. No manifest has a digest of f, so the caller must detect a
// damaged file itself.
func (c *Catalog) OpenViewFile(ctx context.Context, f ViewFile) (io.ReadCloser, error) {
	return c.store.Open(ctx, c.nameOfViewFile(f))
}

// RemoveViewFile deletes f. A missing file is no error.
func (c *Catalog) RemoveViewFile(ctx context.Context, f ViewFile) error {
	return c.store.Remove(ctx, c.nameOfViewFile(f))
}

func (c *Catalog) removeOldViewFiles(ctx context.Context, names []string, now time.Time) error {
	for _, name := range names {
		if f, ok := c.parseViewFile(name); ok && now.Sub(f.Created) > viewFileLifetime {
			if err := c.store.Remove(ctx, name); err != nil {
				return fmt.Errorf("removing %s: %w", name, err)
			}
		}
	}
	return nil
}
