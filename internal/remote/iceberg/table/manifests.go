package table

import (
	"bytes"
	"context"
	"fmt"
	"math/bits"
	"slices"

	ice "github.com/apache/iceberg-go"
)

// A commit rewrites the manifests from which it removes files. It also merges Fanout manifests of
// one size class, so that each entry is copied only a few times, and a table has few manifests.

const (
	// Fanout is the number of manifests or files of one size class that are merged.
	Fanout = 8
	// fullClass is the size class of the manifests that are not merged further. They have 512 files or
	// more.
	fullClass = 3
)

// SizeClass returns the logarithm of n to the base Fanout, rounded down.
func SizeClass(n int64) int { return (bits.Len64(uint64(max(n, 1))) - 1) / 3 }

// batch becomes one manifest.
type batch struct {
	batchKey
	added []ice.DataFile
	old   []ice.ManifestFile
}

type batchKey struct {
	content ice.ManifestContent
	spec    int32
	class   int
	// alone is the location of a manifest that is merged with no other.
	alone string
}

func batchKeyOf(m ice.ManifestFile) batchKey {
	key := batchKey{content: m.ManifestContent(), spec: m.PartitionSpecID(), class: SizeClass(int64(liveCount(m)))}
	if key.class >= fullClass || liveCount(m) < 0 {
		key.alone = m.FilePath()
	}
	return key
}

// planManifests divides the manifests of the head into those that stay and those that are
// rewritten.
func planManifests(list []ice.ManifestFile, change *Change) (kept []ice.ManifestFile, batches []*batch) {
	byKey := map[batchKey]*batch{}
	batchFor := func(key batchKey) *batch {
		if byKey[key] == nil {
			byKey[key] = &batch{batchKey: key}
			batches = append(batches, byKey[key])
		}
		return byKey[key]
	}
	for _, d := range change.Added {
		key := batchKey{spec: d.SpecID()}
		if d.ContentType() != ice.EntryContentData {
			key.content = ice.ManifestContentDeletes
		}
		b := batchFor(key)
		b.added = append(b.added, d)
	}

	list = slices.DeleteFunc(list, func(m ice.ManifestFile) bool { return liveCount(m) == 0 })
	touched, peers := map[string]bool{}, map[batchKey]int{}
	for _, f := range change.Removed {
		touched[f.manifest] = true
	}
	for _, m := range list {
		peers[batchKeyOf(m)]++
	}
	for _, m := range list {
		if key := batchKeyOf(m); touched[m.FilePath()] || change.MergesManifests && peers[key] >= Fanout {
			// The first commit to an adopted table may find thousands of small manifests.
			if b := batchFor(key); touched[m.FilePath()] || len(b.old) < Fanout*Fanout {
				b.old = append(b.old, m)
				continue
			}
		}
		kept = append(kept, m)
	}
	return kept, batches
}

// writeManifests returns the manifests of a new snapshot.
func (t *Table) writeManifests(ctx context.Context, snapshotID int64, change *Change) ([]ice.ManifestFile, error) {
	list, err := t.Manifests(ctx, t.Head)
	if err != nil {
		return nil, err
	}
	kept, batches := planManifests(list, change)
	isFound := map[FileID]bool{}
	for _, f := range change.Removed {
		isFound[f.FileID] = false
	}

	var written []ice.ManifestFile
	for _, b := range batches {
		m, err := t.writeManifest(ctx, snapshotID, b, isFound)
		if err != nil {
			return nil, err
		}
		written = append(written, m)
	}
	for id, found := range isFound {
		if !found {
			return nil, fmt.Errorf("no manifest has the file %s, which was to be replaced", id.Location)
		}
	}
	return append(written, kept...), nil
}

// writeManifest marks the files in removed as deleted, and sets their values.
func (t *Table) writeManifest(
	ctx context.Context, snapshotID int64, b *batch, removed map[FileID]bool,
) (ice.ManifestFile, error) {
	spec, err := t.Spec(int(b.spec))
	if err != nil {
		return nil, err
	}
	written, note, named := spec.PartitionSpec, func(ice.DataFile) {}, namedFieldsOf(spec)
	if named != nil {
		written, note = named.standIn(), named.note
	}
	var out bytes.Buffer
	w, err := ice.NewManifestWriter(t.Version, &out, written, spec.Schema, snapshotID,
		ice.WithManifestWriterContent(b.content))
	if err != nil {
		return nil, err
	}
	if err := writeEntries(ctx, t, w, snapshotID, b, removed, note); err != nil {
		return nil, err
	}
	content := out.Bytes()
	if named != nil {
		if content, err = named.fillIn(content); err != nil {
			return nil, err
		}
	}

	location, size := t.MetadataDir()+"/"+t.newUUID()+"-m0.avro", int64(len(content))
	if err := t.Storage.Put(ctx, location, bytes.NewReader(content), size); err != nil {
		return nil, err
	}
	m, err := w.ToManifestFile(location, size)
	switch {
	case err != nil:
		return nil, err
	case named != nil:
		return withBounds(m, nil), nil
	}
	return withBounds(m, m.Partitions()), nil
}

// writeEntries writes the entries of b, and closes w. It calls note with each file, in order.
// It is no method, because each importer would compile the generic types behind w.
func writeEntries(
	ctx context.Context, t *Table, w *ice.ManifestWriter, snapshotID int64, b *batch, removed map[FileID]bool,
	note func(ice.DataFile),
) error {
	for _, d := range b.added {
		note(d)
		if err := w.Add(ice.NewManifestEntry(ice.EntryStatusADDED, &snapshotID, nil, nil, d)); err != nil {
			return err
		}
	}
	for _, m := range b.old {
		err := t.EachLive(ctx, m, func(e ice.ManifestEntry) error {
			note(e.DataFile())
			id := idOf(e.DataFile())
			if _, isRemoved := removed[id]; !isRemoved {
				return w.Existing(e)
			}
			removed[id] = true
			return w.Delete(e)
		})
		if err != nil {
			return err
		}
	}
	return w.Close()
}
