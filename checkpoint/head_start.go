package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/record"
)

// Replaying a long history inside the job would stop its live results for that long. So weir
// rebuild first replays most of the input in its own process, while the job keeps running. It
// stores the resulting state, from which the job has only the rest to replay. That state is the
// head start.

// RebuildPrefix begins the ID of each rebuild. Lowercase letters and digits follow.
const RebuildPrefix = "rebuild-"

// HeadStart is the state that weir rebuild has computed beside the job.
//
// Its files are in <job>/shared/<ID of the rebuild>, so that later checkpoints can refer to them. Once its
// pins have ended, Collect removes those to which no checkpoint refers.
type HeadStart struct {
	catalog *Catalog
	id      string
}

// HeadStart returns the head start of the rebuild with the given ID. It need not exist.
func (c *Catalog) HeadStart(id string) HeadStart { return HeadStart{c, id} }

func (c *Catalog) headStartPins() string { return path.Join(c.job, pinFolder, "head-starts") }

func (h HeadStart) token() string { return strings.TrimPrefix(h.id, RebuildPrefix) }

func (h HeadStart) folder() string { return h.catalog.shared() + "/" + h.id }

func (h HeadStart) manifests() string { return h.folder() + "/manifests" }

// Pin keeps the files until the given time at least.
func (h HeadStart) Pin(ctx context.Context, until time.Time) error {
	name := fmt.Sprintf("%s/%d-%s", h.catalog.headStartPins(), until.Unix(), h.token())
	if _, err := h.catalog.store.Create(ctx, name, []byte("A rebuild needs its state.\n")); err != nil {
		return fmt.Errorf("writing %s in the checkpoint store: %w", name, err)
	}
	return nil
}

// Pinned reports whether a pin keeps the files.
func (h HeadStart) Pinned(ctx context.Context) (bool, error) {
	names, err := h.catalog.store.List(ctx, h.catalog.headStartPins())
	return h.catalog.pinsAmong(names, time.Now()).tokens[h.token()], err
}

// Release removes the pins.
func (h HeadStart) Release(ctx context.Context) error {
	_, err := h.catalog.releaseHeadStarts(ctx, "-"+h.token())
	return err
}

// ReleaseHeadStarts removes the pins of all head starts, and reports whether there were any.
func (c *Catalog) ReleaseHeadStarts(ctx context.Context) (bool, error) {
	return c.releaseHeadStarts(ctx, "")
}

// releaseHeadStarts removes the pins of head starts whose names end with suffix, and reports
// whether there were any.
func (c *Catalog) releaseHeadStarts(ctx context.Context, suffix string) (bool, error) {
	names, err := c.store.List(ctx, c.headStartPins())
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, suffix) })
	if err != nil || len(names) == 0 {
		return false, err
	}
	_, err = backendOf(c.store).removeAll(ctx, names)
	return true, err
}

// Publish copies the checkpoint m into the head start, from the local directory store at root in
// which the replay has written it. It skips the files that an earlier call has copied, and stores
// the manifest last. It changes the names of the files in m to their new ones.
func (h HeadStart) Publish(ctx context.Context, m *Manifest, root string) error {
	sources := map[string]string{}
	m.eachBlob(func(b *record.Blob) {
		name := h.folder() + strings.TrimPrefix(b.Name, h.catalog.shared())
		sources[name] = filepath.Join(root, b.Name)
		b.Name = name
	})
	lacking, err := h.catalog.Missing(ctx, m.Blobs())
	if err != nil {
		return err
	}
	for _, b := range lacking {
		copied, err := h.catalog.store.CreateFrom(ctx, b.Name, sources[b.Name])
		if err != nil {
			return err
		}
		if copied != b {
			damaged := &CorruptError{File: sources[b.Name], Cause: errors.New("it has changed on the local disk")}
			return errors.Join(damaged, h.catalog.Discard(ctx, b))
		}
	}

	content, err := m.Encode()
	if err == nil {
		_, err = h.catalog.store.Create(ctx, fmt.Sprintf("%s/%010d.json", h.manifests(), m.Checkpoint), content)
	}
	return err
}

// eachBlob calls visit for each reference to a file in m, which visit may change. Unlike Blobs, it
// visits a file as often as m refers to it.
func (m *Manifest) eachBlob(visit func(*record.Blob)) {
	for _, s := range m.States {
		for i := range s.Blobs {
			visit(&s.Blobs[i])
		}
	}
	for i := range m.InFlight {
		visit(&m.InFlight[i].Blob)
	}
	for i := range m.TableFiles {
		visit(&m.TableFiles[i].Blob)
	}
}

// Latest returns the last published checkpoint. It returns nil unless that is pinned, readable and complete.
func (h HeadStart) Latest(ctx context.Context) (*Manifest, error) {
	if pinned, err := h.Pinned(ctx); err != nil || !pinned {
		return nil, err
	}
	names, err := h.catalog.store.List(ctx, h.manifests())
	if err != nil || len(names) == 0 {
		return nil, err
	}
	content, err := readAll(ctx, h.catalog.store, slices.Max(names))
	if err != nil {
		return nil, err
	}

	m, err := Decode(content)
	if err != nil {
		return nil, nil //nolint:nilerr // the job can compute that state itself
	}
	if lost, err := h.catalog.Missing(ctx, m.Blobs()); err != nil || len(lost) > 0 {
		return nil, err
	}
	return m, nil
}

// headStartOf returns the token of the head start to which a name below the shared directory belongs.
func headStartOf(name string) (token string, found bool) {
	folder, _, _ := strings.Cut(name, "/")
	return strings.CutPrefix(folder, RebuildPrefix)
}
