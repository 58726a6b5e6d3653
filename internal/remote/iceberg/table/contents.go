package table

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	ice "github.com/apache/iceberg-go"

	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
	"github.com/weirstream/weir/internal/remote/iceberg/metadata"
)

// MaxFiles limits the data and delete files of which Contents holds about 400 bytes each.
const MaxFiles = 100_000

// ErrTooManyFiles is returned by Contents.
var ErrTooManyFiles = fmt.Errorf("the table has more than %d files; compact it with another engine, "+
	"or use fewer partitions", MaxFiles)

// File is a live entry of a manifest, without its metrics. Nobody changes it.
type File struct {
	FileID
	Content    ice.ManifestEntryContent
	Format     ice.FileFormat
	Size, Rows int64
	// Sequence is the data sequence number, and SnapshotID is that of the snapshot that has added the
	// file.
	Sequence, SnapshotID int64
	FirstRowID           *int64
	Partition            *Partition
	// Target is the location of the only data file that a delete file concerns, or empty.
	Target string
	// VectorSize is the size of a deletion vector.
	VectorSize int64
	manifest   string
}

// FileID tells entries apart. Offset places a deletion vector in its file, and is otherwise 0.
type FileID struct {
	Location string
	Offset   int64
}

// Partition is a partition of one of the table's specs.
type Partition struct {
	// Key is the same for equal partitions.
	Key    string
	SpecID int
	// Values has the values by the IDs of the partition's fields.
	Values map[int]any
}

// partitionKey ignores the width of a number, so that a widened column keeps its partitions. It also
// ignores the form that the library has given to a value.
func partitionKey(d ice.DataFile) string {
	var key strings.Builder
	fmt.Fprint(&key, d.SpecID())
	values := d.Partition()
	for _, id := range slices.Sorted(maps.Keys(values)) {
		switch v := plain(values[id]).(type) {
		case nil:
			key.WriteString(" null")
		case float32:
			fmt.Fprintf(&key, " %q", fmt.Sprint(float64(v)))
		default:
			fmt.Fprintf(&key, " %q", fmt.Sprint(v))
		}
	}
	return key.String()
}

func idOf(d ice.DataFile) FileID {
	id := FileID{Location: d.FilePath()}
	if offset := d.ContentOffset(); offset != nil {
		id.Offset = *offset
	}
	return id
}

func targetOf(d ice.DataFile) string {
	if d.ContentType() != ice.EntryContentPosDeletes {
		return ""
	}
	if target := d.ReferencedDataFile(); target != nil {
		return *target
	}
	if lower := d.LowerBoundValues()[datafile.PathID]; bytes.Equal(lower, d.UpperBoundValues()[datafile.PathID]) {
		return string(lower)
	}
	return ""
}

// Manifests returns the manifests of a snapshot, which may be nil.
func (c *Client) Manifests(ctx context.Context, s *metadata.Snapshot) (list []ice.ManifestFile, err error) {
	if s == nil {
		return nil, nil
	}
	err = c.Storage.Read(ctx, s.ManifestList, func(r io.Reader) (err error) {
		list, err = ice.ReadManifestList(bufio.NewReader(r))
		return err
	})
	return list, err
}

// EachLive calls f with the entries of a manifest that are not deleted.
func (c *Client) EachLive(ctx context.Context, m ice.ManifestFile, f func(ice.ManifestEntry) error) error {
	return c.Storage.Read(ctx, m.FilePath(), func(r io.Reader) error {
		r, err := withASCIINames(r)
		if err != nil {
			return err
		}
		entries, err := ice.NewManifestReader(m, r)
		if err != nil {
			return err
		}
		defer entries.Close()
		for count := 0; ; {
			entry, err := entries.ReadEntry()
			switch {
			// A manifest that was cut after a block would otherwise lose files without any error.
			case errors.Is(err, io.EOF) && count < liveCount(m):
				return errors.New("the manifest has fewer files than its list says")
			case errors.Is(err, io.EOF):
				return nil
			case err != nil:
				return err
			case entry.Status() == ice.EntryStatusDELETED:
				continue
			}
			count++
			if err := f(entry); err != nil {
				return err
			}
		}
	})
}

// liveCount is negative if the list does not tell.
func liveCount(m ice.ManifestFile) int {
	if m.AddedDataFiles() < 0 || m.ExistingDataFiles() < 0 {
		return -1
	}
	return int(m.AddedDataFiles()) + int(m.ExistingDataFiles())
}

func (c *Client) readFiles(ctx context.Context, m ice.ManifestFile) (files []*File, err error) {
	partitions := map[string]*Partition{}
	err = c.EachLive(ctx, m, func(e ice.ManifestEntry) error {
		d := e.DataFile()
		key := partitionKey(d)
		if partitions[key] == nil {
			partitions[key] = &Partition{Key: key, SpecID: int(d.SpecID()), Values: d.Partition()}
		}
		f := &File{
			FileID: idOf(d), Content: d.ContentType(), Format: d.FileFormat(), Size: d.FileSizeBytes(), Rows: d.Count(),
			Sequence: e.SequenceNum(), SnapshotID: e.SnapshotID(), FirstRowID: d.FirstRowID(), Partition: partitions[key],
			Target: targetOf(d), manifest: m.FilePath(),
		}
		if size := d.ContentSizeInBytes(); size != nil {
			f.VectorSize = *size
		}
		files = append(files, f)
		return nil
	})
	return files, err
}

// Contents are the files of the head.
type Contents struct {
	Data []*File
	// Dangling has the delete files that concern no data file any more.
	Dangling []*File
	// equality has the highest sequence number of an equality delete in each partition, and under ""
	// that of those without a partition, which concern the whole table.
	equality map[string]int64
	// own has the delete files with a target, by that target. shared has the others, by partition.
	own, shared map[string][]*File
}

// Contents reads those manifests of the head that its last call has not read.
func (t *Table) Contents(ctx context.Context) (*Contents, error) {
	list, err := t.Manifests(ctx, t.Head)
	if err != nil {
		return nil, err
	}
	count, known := 0, map[string][]*File{}
	for _, m := range list {
		count += max(liveCount(m), 0)
		known[m.FilePath()] = t.manifests[m.FilePath()]
	}
	if count > MaxFiles {
		return nil, ErrTooManyFiles
	}

	t.manifests = known
	var all []*File
	for _, m := range list {
		files := known[m.FilePath()]
		if files == nil && liveCount(m) != 0 {
			if files, err = t.readFiles(ctx, m); err != nil {
				return nil, err
			}
		}
		// The upgrade to version 3 gives the files of an old manifest row IDs in a later list.
		if t.Version < 3 || m.FirstRowID() != nil || m.ManifestContent() == ice.ManifestContentDeletes {
			known[m.FilePath()] = files
		}
		all = append(all, files...)
	}
	return t.arrange(all), nil
}

func (t *Table) arrange(files []*File) *Contents {
	c := &Contents{own: map[string][]*File{}, shared: map[string][]*File{}, equality: map[string]int64{}}
	// oldest has the lowest sequence number in each partition, and under "" that of the table.
	isLive, oldest := map[string]bool{}, map[string]int64{}
	for _, f := range files {
		if f.Content != ice.EntryContentData {
			continue
		}
		c.Data, isLive[f.Location] = append(c.Data, f), true
		for _, key := range []string{f.Partition.Key, ""} {
			if sequence, seen := oldest[key]; !seen || f.Sequence < sequence {
				oldest[key] = f.Sequence
			}
		}
	}

	for _, f := range files {
		sequence, hasData := oldest[f.Partition.Key]
		switch {
		case f.Content == ice.EntryContentData:
		case f.Content == ice.EntryContentEqDeletes:
			scope := t.scopeOf(f)
			c.equality[scope] = max(c.equality[scope], f.Sequence)
		case isLive[f.Target]:
			c.own[f.Target] = append(c.own[f.Target], f)
		case f.Target != "", len(c.Data) == 0, oldest[""] > f.Sequence, hasData && sequence > f.Sequence:
			c.Dangling = append(c.Dangling, f)
		default:
			c.shared[f.Partition.Key] = append(c.shared[f.Partition.Key], f)
		}
	}
	return c
}

// scopeOf returns the key of the partition that an equality delete concerns, or "" for all.
func (t *Table) scopeOf(f *File) string {
	isPartitioned := func(s ice.PartitionSpec) bool { return s.ID() == f.Partition.SpecID && !s.IsUnpartitioned() }
	if slices.ContainsFunc(t.Specs, isPartitioned) {
		return f.Partition.Key
	}
	return ""
}

// HasEqualityDeletes reports whether a delete file of that kind may concern data. Deletes does not
// return such files, so a copy of data could revive rows.
func (c *Contents) HasEqualityDeletes(data *File) bool {
	return data.Sequence < max(c.equality[data.Partition.Key], c.equality[""])
}

// OwnDeletes returns the delete files that concern only data.
func (c *Contents) OwnDeletes(data *File) []*File { return c.own[data.Location] }

// Deletes returns the files that a reader applies to data. A deletion vector replaces all others.
func (c *Contents) Deletes(data *File) (applied []*File) {
	for _, f := range slices.Concat(c.own[data.Location], c.shared[data.Partition.Key]) {
		switch {
		case f.Sequence < data.Sequence:
		case f.Format == ice.PuffinFile:
			return []*File{f}
		default:
			applied = append(applied, f)
		}
	}
	return applied
}
