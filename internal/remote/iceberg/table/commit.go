package table

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"

	ice "github.com/apache/iceberg-go"

	"github.com/weirstream/weir/internal/remote/iceberg/metadata"
)

// Change is the content of a commit.
type Change struct {
	// Added are files that were written for the next commit of this Table, or of one with the same
	// Number.
	Added []ice.DataFile
	// Removed are from the Contents of this Table.
	Removed []*File
	// Offsets are those up to which the table has the topic's records after the change.
	Offsets Offsets
	// KeepsRows is true if the change only rearranges files.
	KeepsRows bool
	// MergesManifests lets the commit also merge small manifests.
	MergesManifests bool
}

// operation returns the name by which other programs know what a snapshot does. Java's compaction
// looks for new deletes only in snapshots that say so, and would otherwise revive the deleted rows.
func (c *Change) operation() string {
	deletes := len(c.Removed) > 0
	for _, d := range c.Added {
		deletes = deletes || d.ContentType() != ice.EntryContentData
	}
	switch {
	case c.KeepsRows:
		return "replace"
	case deletes:
		return "overwrite"
	}
	return "append"
}

// Commit makes the change if the head is still that of t. After an error, only a later Load tells
// whether it did. The files stay in any case, because the request may still be under way.
func (t *Table) Commit(ctx context.Context, change Change) error {
	s := &metadata.Snapshot{ID: 1 + rand.Int64N(1<<62), Sequence: t.LastSequence + 1, SchemaID: t.SchemaID}
	if t.Head != nil {
		s.ParentID = &t.Head.ID
	}
	manifests, err := t.writeManifests(ctx, s.ID, &change)
	// A manifest that cannot be read must not hold up rows that do not concern it.
	if err != nil && change.MergesManifests && ctx.Err() == nil {
		t.Unmerged(err)
		change.MergesManifests = false
		manifests, err = t.writeManifests(ctx, s.ID, &change)
	}
	if err != nil {
		return err
	}
	if err := t.writeList(ctx, s, manifests); err != nil {
		return err
	}

	stored, err := json.Marshal(cursor{cursorVersion, t.Progress.Number + 1, s.Sequence, change.Offsets})
	if err != nil {
		return err
	}
	summary := summarize(t.Head, &change)
	summary[t.cursorKey()] = string(stored)
	if s.RawSummary, err = json.Marshal(summary); err != nil {
		return err
	}
	// A catalog refuses a time before that of the parent, whose writer may have another clock.
	s.Millis = t.Now().UnixMilli()
	if t.Head != nil {
		s.Millis = max(s.Millis, t.Head.Millis)
	}
	return t.Catalog.Commit(ctx, t.AddSnapshot(s, map[string]string{t.cursorKey(): string(stored)}))
}

// writeList stores the manifest list of s. In version 3, it also gives the new rows their IDs.
func (t *Table) writeList(ctx context.Context, s *metadata.Snapshot, manifests []ice.ManifestFile) (err error) {
	var content bytes.Buffer
	var list *ice.ManifestListWriter
	if t.Version < 3 {
		list, err = ice.NewManifestListWriterV2(&content, s.ID, s.Sequence, s.ParentID)
	} else {
		list, err = ice.NewManifestListWriterV3(&content, s.ID, s.Sequence, t.NextRowID, s.ParentID)
	}
	if err != nil {
		return err
	}
	if err := list.AddManifests(manifests); err != nil {
		return err
	}
	if err := list.Close(); err != nil {
		return err
	}

	if t.Version >= 3 {
		s.FirstRowID, s.AddedRows = &t.NextRowID, new(*list.NextRowID()-t.NextRowID)
	}
	file, err := t.withoutUnsafeBounds(content.Bytes(), manifests)
	if err != nil {
		return err
	}
	s.ManifestList = fmt.Sprintf("%s/%s%d-1-%s.avro", t.MetadataDir(), ListPrefix, s.ID, t.newUUID())
	return t.Storage.Put(ctx, s.ManifestList, bytes.NewReader(file), int64(len(file)))
}
