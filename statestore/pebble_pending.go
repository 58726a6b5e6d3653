package statestore

import (
	"context"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/diskio"
)

// A database that takes up each layer at once merges again and again: of a large state every layer has keys all over, and merging a few of them costs as
// much as merging many. So tables of which nearly all values are large have them all in files, and layers of their own, which can wait. Until then places
// has what they have changed, and look-ups ask there first. The checkpoints have the layers all the same, and a restore has its database take them up.

// placesShare is the part of the memory for tables that the places of all databases may take. Where memory is short a key saves more time there than a
// few values in memory.
const placesShare = 2

// pendingLayer is a layer that the database is still to take up.
type pendingLayer struct {
	// path is a link to it, file its name in the chain.
	path, file string
	// tables is the number of tables of the state that it names.
	tables int
}

// postpone has look-ups find what a layer has changed, and keeps it for later. It says whether that is possible.
func (t *tier) postpone(ctx context.Context, l *layer, s *Snapshot) (bool, error) {
	d := t.databases[l.database]
	if l.kind != largeLayer || l.values != nil && !l.values.Indexable() {
		return false, nil
	}
	full := d.values.IndexBytes()+int64(2*blob.SlotSize*len(l.moves)) > t.mostPlaces()
	if full || len(d.pending) >= t.options.layers/8*3 { // the others give the database time to merge them before the next base
		if err := t.catchUp(ctx, d, s); err != nil {
			return false, err
		}
		if full {
			d.values.ClearIndex()
		}
	}
	p := pendingLayer{path: t.ingestPath(), file: l.file(s.n), tables: len(s.frozen.TableNames())}
	if err := os.Link(filepath.Join(s.base.dir, p.file), p.path); err != nil {
		return false, err
	}
	d.pending = append(d.pending, p)
	d.values.UpdateIndex(l.moves, l.values)
	return true, nil
}

// mergesCanWait says that look-ups in a database go by places, and that it has no more to merge than the layers that it took up last.
func (t *tier) mergesCanWait(d *database) bool {
	return len(d.pending) > 0 && !d.surveys.running() && d.unmerged() <= t.options.layers/2
}

// mostPlaces is the memory that the places of one database may take.
func (t *tier) mostPlaces() int64 {
	return t.options.CacheBytes / placesShare / int64(len(t.databases))
}

// sortTables finds out by what the last layers had of which tables nearly all values are large. Of one that is no such table any more the database has to
// know all, since its changes come by another way.
func (t *tier) sortTables(ctx context.Context, d *database, s *Snapshot) error {
	for table, n := range d.tallies {
		was := d.apart[table]
		is := n.large > n.all/4*3 || was && n.large > n.all/2
		if was && !is {
			if err := t.takeUpAll(ctx, d, s); err != nil {
				return err // it is one still, so that the next try does this again
			}
		}
		if d.apart[table] = is; is && !d.surveys.begun[table] {
			d.surveys.begun[table] = true
			t.survey(d, table, t.mostPlaces()/8*7) // the rest is for changes
		}
	}
	return nil
}

// catchUp has a database take up the layers that wait, oldest first.
func (t *tier) catchUp(ctx context.Context, d *database, s *Snapshot) error {
	for len(d.pending) > 0 {
		layer, link := d.pending[0], t.ingestPath()
		if err := os.Link(layer.path, link); err != nil {
			return err
		}
		if err := t.takeUp(ctx, d, s, link); err != nil {
			return err
		}
		d.tables, d.begun = max(d.tables, layer.tables), true
		if i := slices.Index(t.chain.files, layer.file); i >= 0 {
			t.learn(path.Join(path.Dir(layer.file), d.ingested), t.chain.blobs[i])
		}
		d.pending = d.pending[1:]
		if err := diskio.Remove(layer.path); err != nil {
			return err
		}
	}
	return nil
}

// takeUpAll is catchUp, and has look-ups ask the database for all keys again.
func (t *tier) takeUpAll(ctx context.Context, d *database, s *Snapshot) error {
	err := t.catchUp(ctx, d, s)
	if err == nil {
		d.values.ClearIndex()
		clear(d.surveys.begun)
	}
	return err
}
