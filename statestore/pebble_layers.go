package statestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/statedir"
)

// What does not fit into memory has to go to the database at each checkpoint, or soon after. A layer is both that and the checkpoint's part of
// the chain: a sorted table, written once, which the database ingests and the checkpoint store keeps. So neither Pebble's compactions nor a
// base cost the store anything; a restore has the database ingest the layers again, which reads none of them.

// maxLayers bounds the layers between two bases: each is a file to open in a restore, and named in every manifest.
const maxLayers = 256

// layersPerBase is how many times what a base would upload has to lie in layers before there is one. It bounds what bases add to the
// uploads, to a third of the changes, and what the layers take in the store, to three times the state. Those of large values do not count: they have
// the places of values only, and the database takes them up late, so it is not known before what they add to a base.
const layersPerBase = 3

// layerKind is what a layer has. Those of a snapshot are taken up in this order, which is that of their names, too (putOn).
type layerKind int

const (
	deletionLayer layerKind = iota // deletions of what has expired
	largeLayer                     // changes in tables of which nearly all values are large
	mixedLayer                     // changes in the others
	layerKinds
)

// layer is one of the tables that a snapshot has for a database.
type layer struct {
	database int
	kind     layerKind
	// taken says that the database has it, or that it waits. Another try must not take it up again: it would undo what has come after it.
	taken bool
	// table is its name in the database, once that has taken it up.
	table string
	// moves are where keys have their values now, in the file values, which is nil where keys were deleted only. A layer of large values has all its keys
	// there.
	moves  []blob.Move
	values *blob.File
}

// file is its name in the chain.
func (l layer) file(n record.CheckpointID) string {
	kind := [...]string{"-deleted", layout.SeparatedInfix, ""}[l.kind]
	return path.Join(layout.DatabaseDir(l.database), fmt.Sprintf("%08d%s%s", n, kind, layout.IngestedSuffix))
}

// layer stores all that the databases do not have as layers, in place of the deltas before, and has them ingest those. Trying again goes
// on where it failed.
func (t *tier) layer(ctx context.Context, s *Snapshot, up Uploader) error {
	if !s.written {
		if err := t.writeLayers(ctx, s); err != nil {
			return fmt.Errorf("writing changes: %w", err)
		}
		s.written = true
	}
	if !s.absorbed {
		if err := t.ingestLayers(ctx, s); err != nil {
			return err
		}
	}
	next, kept := s.base, len(s.base.files)
	next.files, next.blobs = slices.Clip(next.files), slices.Clip(next.blobs)
	for _, l := range s.layers {
		file := l.file(s.n)
		blob, err := up.Upload(ctx, t.prefix+file, filepath.Join(next.dir, file))
		if err != nil {
			return err
		}
		if l.table != "" {
			t.learn(path.Join(layout.DatabaseDir(l.database), l.table), blob)
		}
		next.files, next.blobs = append(next.files, file), append(next.blobs, blob)
	}
	for _, file := range t.newValues(next) {
		blob, err := t.upload(ctx, up, s.n, next.dir, file)
		if err != nil {
			return err
		}
		next.files, next.blobs = append(next.files, file), append(next.blobs, blob)
	}
	t.goOn(next, kept)
	s.store.complete.Store(true)
	if err := t.priceBase(ctx, s, up); err != nil {
		t.withoutBase(s.n, err) // the checkpoint is stored: trying again would have its layers in the chain twice
	}
	return nil
}

// newValues are the files of values that a chain does not have yet.
func (t *tier) newValues(c chain) []string {
	files := t.valueFiles()
	for _, file := range c.files {
		delete(files, file)
	}
	return slices.Sorted(maps.Keys(files))
}

// goOn makes a chain that of the store which has so many files of the one before, and lists the digests of those that are new in its folder.
func (t *tier) goOn(next chain, kept int) {
	switch {
	case next.dir != t.chain.dir:
		kept = 0
	case kept < len(t.chain.files): // a base has just begun the folder for the same checkpoint, so no other one needs what that leaves out
		t.chain.prune(func(file string) bool { return !slices.Contains(next.files, file) })
	}
	statedir.ListDigests(next.dir, next.files[kept:], next.blobs[kept:])
	t.chain = next
}

// writeLayers writes the files, into a folder that has the rest of the chain: without what they make needless, which is deltas, and values that
// layers before have taken over.
func (t *tier) writeLayers(ctx context.Context, s *Snapshot) (err error) {
	urgent := &t.options.Shared.turns.urgent
	urgent.Add(1)
	defer urgent.Add(-1)
	var last []uint64
	for _, d := range t.databases {
		last = append(last, d.values.Last())
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, t.takeBack(s.base.dir, last))
		}
	}()
	s.base, s.layers = t.chain, nil
	values := t.valueFiles()
	needless := func(file string) bool { return layout.IsDelta(file) || layout.IsBlob(file) && !values[file] }
	if slices.ContainsFunc(s.base.files, needless) {
		s.base = s.base.without(needless, statedir.LocalCopy(t.options.Dir, s.n))
	}
	if err := t.beginFolder(s.base); err != nil {
		return err
	}
	for i, d := range t.databases {
		if err := os.MkdirAll(filepath.Join(s.base.dir, layout.DatabaseDir(i)), 0o755); err != nil {
			return err
		}
		if err := t.trim(ctx, d, s.store); err != nil {
			return err
		}
		if err := t.sortTables(ctx, d, s); err != nil {
			return err
		}
		d.compactions.patient.Store(t.mergesCanWait(d))
	}
	if err := t.writeDeletions(ctx, s); err != nil {
		return err
	}
	for i, d := range t.databases {
		if s.frozen.Covers(t.servedBy(d)) || len(t.databases) == 1 {
			if err := t.writeChanges(i, s); err != nil {
				return err
			}
		}
	}
	return nil
}

// takeBack removes the files of values after the last ones of each database, and their links in a folder of the chain: the next try writes all anew, and
// perhaps this one has failed because the disk is full.
func (t *tier) takeBack(dir string, last []uint64) error {
	var err error
	for i, d := range t.databases {
		err = errors.Join(err, d.values.Rollback(last[i], filepath.Join(dir, layout.DatabaseDir(i))))
	}
	return err
}

// writeDeletions writes layers that delete some of what has expired.
func (t *tier) writeDeletions(ctx context.Context, s *Snapshot) error {
	written, err := t.forgetExpired(ctx, s, func(database int) string {
		return filepath.Join(s.base.dir, layer{database: database, kind: deletionLayer}.file(s.n))
	})
	for database, moves := range written {
		s.layers = append(s.layers, layer{database: database, kind: deletionLayer, moves: moves})
	}
	return err
}

// writeChanges writes the layers with what a snapshot has changed in one of the databases.
func (t *tier) writeChanges(database int, s *Snapshot) error {
	d := t.databases[database]
	kept, err := d.giveUp(t.options.layers)
	if err != nil {
		return err
	}
	path := func(kind layerKind) string {
		return filepath.Join(s.base.dir, layer{database: database, kind: kind}.file(s.n))
	}
	w := newEntryWriter(d.values, t.creator(s), func(kind layerKind) (*sstable.Writer, error) { return t.beginTable(path(kind), d, s, 0) })
	w.survivors, w.apart = kept, d.apart
	if err := w.writeAll(s.frozen, t.servedBy(d)); err != nil {
		return errors.Join(err, diskio.Remove(path(largeLayer)), diskio.Remove(path(mixedLayer)))
	}
	if w.tables[largeLayer] != nil {
		s.layers = append(s.layers, layer{database: database, kind: largeLayer, values: w.values.File(), moves: w.moves})
	}
	if w.tables[mixedLayer] != nil {
		s.layers = append(s.layers, layer{database: database, kind: mixedLayer})
	}
	d.tallies = w.tallies
	return d.values.LinkTo(filepath.Dir(path(mixedLayer)))
}

// ingestLayers has the databases take up the files, which stay. Trying again goes on where it failed.
func (t *tier) ingestLayers(ctx context.Context, s *Snapshot) error {
	for i := range s.layers {
		l := &s.layers[i]
		if l.taken {
			continue
		}
		waits, err := t.postpone(ctx, l, s)
		if err == nil && !waits {
			err = t.ingestLayer(ctx, l, s)
		}
		if err != nil {
			return err
		}
		l.taken = true
	}
	for _, d := range t.databases {
		if err := d.values.DropCollected(); err != nil {
			return err
		}
	}
	s.absorbed = true
	s.frozen.MarkFlushed()
	return nil
}

func (t *tier) ingestLayer(ctx context.Context, l *layer, s *Snapshot) error {
	d, link, take := t.databases[l.database], t.ingestPath(), t.ingest
	switch l.kind {
	case deletionLayer:
		take = t.takeUp
	case largeLayer:
		if err := t.takeUpAll(ctx, d, s); err != nil {
			return err
		}
	}
	if err := os.Link(filepath.Join(s.base.dir, l.file(s.n)), link); err != nil {
		return err
	}
	if err := take(ctx, d, s, link); err != nil {
		return err
	}
	l.table = d.ingested
	if l.kind == deletionLayer {
		d.values.UpdateIndex(l.moves, nil)
	}
	return nil
}

// priceBase begins a base when the layers are many, or what it would upload is little beside them. Looking at the files is worth it only now and
// then.
func (t *tier) priceBase(ctx context.Context, s *Snapshot, up Uploader) error {
	count, size := t.chain.layers(0)
	many := count >= t.options.layers*len(t.databases) // a checkpoint has one for each, or a few
	if t.next != nil || !many && (size == 0 || size < t.looked+t.looked/8) {
		return nil
	}
	t.looked = size
	price, err := t.unknown()
	if err != nil {
		return err
	}
	if !many && size < layersPerBase*price {
		return nil
	}
	for _, d := range t.databases {
		err := t.catchUp(ctx, d, s)
		if err == nil && !d.begun { // no layer was for it since it was opened
			err = t.absorbInto(ctx, d, s)
		}
		if err != nil {
			return err
		}
	}
	return t.beginSuccessor(s, up)
}

// layers is how many layers of checkpoints after the given one a chain has, and the size of those that do not have large values.
func (c chain) layers(after record.CheckpointID) (count int, size int64) {
	for i, file := range c.files {
		if layout.IsIngested(file) && layout.CheckpointOf(file) > after {
			count++
			if !strings.HasSuffix(file, layout.SeparatedInfix+layout.IngestedSuffix) {
				size += c.blobs[i].Size
			}
		}
	}
	return count, size
}

// unknown is the size of the databases' files that the checkpoint store does not have.
func (t *tier) unknown() (size int64, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range t.databases {
		files, err := os.ReadDir(t.dir(layout.DatabaseDir(i)))
		if err != nil {
			return 0, err
		}
		for _, f := range files {
			if _, known := t.mu.known[path.Join(layout.DatabaseDir(i), f.Name())]; known {
				continue
			}
			info, err := f.Info()
			if errors.Is(err, os.ErrNotExist) {
				continue // a compaction has replaced it
			}
			if err != nil {
				return 0, err
			}
			size += info.Size()
		}
	}
	return size, nil
}

// noteIngested keeps the name under which the database has a table that it was given.
func (d *database) noteIngested(info pebble.TableIngestInfo) {
	for _, table := range info.Tables {
		d.ingested = fmt.Sprintf("%06d.sst", table.FileNum)
	}
}

// layersIn lists the layers in a folder, which need not exist.
func layersIn(files vfs.FS, dir string) (layers []string, err error) {
	names, err := files.List(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	for _, name := range names {
		if layout.IsIngested(name) {
			layers = append(layers, filepath.Join(dir, name))
		}
	}
	return layers, nil
}

// putOn has the database ingest the layers that it was restored with, oldest first: along a chain the numbers of checkpoints only grow.
func (d *database) putOn(layers []string) error {
	slices.SortFunc(layers, func(a, b string) int {
		return cmp.Or(cmp.Compare(layout.CheckpointOf(a), layout.CheckpointOf(b)), cmp.Compare(a, b))
	})
	for _, layer := range layers {
		if err := d.db.Ingest(context.Background(), []string{layer}); err != nil {
			return fmt.Errorf("ingesting %s: %w", filepath.Base(layer), err)
		}
		d.layers[filepath.Base(layer)] = d.ingested
	}
	return nil
}

// TableOf is the name under which the database has a file of its checkpoint.
func (d *database) tableOf(file string) string {
	if table, ok := d.layers[file]; ok {
		return table
	}
	return file
}
