package statestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/internal/durable"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/snapfile"
	"github.com/weirstream/weir/statestore/internal/statedir"
)

// heir is a store that opens the Pebble back end on what a checkpoint has of it.
type heir struct {
	*Store
	tier  *tier
	files *statedir.Downloader
	// from are the handles whose databases the store goes on with.
	from []record.StateHandle
	// left are those to be read entry by entry: of other back ends, and what does not fit beside the rest.
	left []record.StateHandle
	// sourced are the key groups whose state is in the databases.
	sourced layout.GroupSet
	// stale says that a database had entries from before other stores had their key groups. They are gone from it, and not from the files of the chain.
	stale bool
	// deltas is what was read of them.
	deltas growth
}

// openTier opens the Pebble back end. It goes on with the databases of the checkpoint, whoever has written them, and reads the deltas. Where
// that is one chain of which all key groups are ours, as after a restart, the chain goes on too.
func (s *Store) openTier(ctx context.Context, restore []record.StateHandle, files *statedir.Downloader, prefix string) error {
	t := newTier(s.options, prefix)
	s.backend = t
	s.cache.Attach(t)
	t.chain.dir = filepath.Join(s.options.Dir, "restored")
	h := &heir{Store: s, tier: t, files: files}
	// The largest come first: where there are too many, the smallest are copied.
	slices.SortStableFunc(restore, func(a, b record.StateHandle) int { return cmp.Compare(sizeOf(b), sizeOf(a)) })
	for _, handle := range restore {
		if err := h.inherit(ctx, handle); err != nil {
			return restoring(err, handle)
		}
	}
	if err := h.home(ctx); err != nil {
		return err
	}
	whole := len(restore) == 1 && s.ownsAll(restore[0].KeyGroups)
	if err := h.readDeltas(ctx, whole); err != nil {
		return err
	}
	for _, handle := range h.left {
		if err := s.load(ctx, handle, files); err != nil {
			return err
		}
	}
	if len(h.left) > 0 || s.sealed || h.stale {
		if err := s.uproot(ctx, t); err != nil {
			return err
		}
		return t.storeAhead(ctx, s)
	}
	return h.resume(whole)
}

// storeAhead stores the tables that the first base will have, and keeps them as they are until then. What fails is left to that.
func (t *tier) storeAhead(ctx context.Context, s *Store) error {
	if t.options.Ahead == nil {
		return nil
	}
	t.options.still.Store(true)
	dir := filepath.Join(t.options.Dir, "ahead")
	if err := orderly(s.Err, func() error { return t.checkpoint(dir) }); err != nil {
		return errors.Join(fmt.Errorf("taking a checkpoint of the database: %w", err), os.RemoveAll(dir))
	}
	if _, err := t.uploadAll(ctx, dir, 0, t.options.Ahead, uploadsAtOnce); errors.Is(err, durable.ErrSync) {
		return err // the next try would seem to succeed
	} else if err != nil {
		t.options.Log.Warn("state could not be stored ahead of the first checkpoint, which takes longer now", "operator", t.options.Operator,
			"subtask", t.options.Subtask, "error", err)
	}
	return errors.Join(context.Cause(ctx), os.RemoveAll(dir))
}

func restoring(err error, h record.StateHandle) error {
	return fmt.Errorf("restoring what subtask %d stored: %w", h.Subtask, err)
}

func sizeOf(h record.StateHandle) (size int64) {
	for _, b := range h.Blobs {
		size += b.Size
	}
	return size
}

// inherit opens the databases of a handle that have key groups of ours, or leaves the handle for later.
func (h *heir) inherit(ctx context.Context, handle record.StateHandle) error {
	if err := layout.CheckHandle(handle); err != nil {
		return err
	}
	if handle.Backend != string(Pebble) {
		h.left = append(h.left, handle)
		return nil
	}
	base, _ := layout.SplitHandle(handle)
	ours := layout.DatabasesOf(base)
	for i := range ours {
		ours[i].KeyGroups = slices.DeleteFunc(ours[i].KeyGroups, func(g record.KeyGroup) bool { return !h.owned(g) })
	}
	ours = slices.DeleteFunc(ours, func(d record.StateHandle) bool { return len(d.KeyGroups) == 0 })
	at := len(h.tier.databases)
	fits := at+len(ours) <= maxDatabases
	for i := range ours {
		if !fits {
			break
		}
		var err error
		if fits, err = h.adopt(ctx, ours[i]); err != nil {
			return err
		}
	}
	if !fits {
		h.left = append(h.left, handle)
		return h.giveBack(at)
	}
	h.from = append(h.from, handle)
	for i, d := range ours {
		h.know(at+i, d)
	}
	return nil
}

// adopt opens a database on the files of another. It says whether its tables have the numbers that those of the store have so far.
func (h *heir) adopt(ctx context.Context, from record.StateHandle) (fits bool, err error) {
	folder := layout.DatabaseDir(len(h.tier.databases))
	copies, dir := filepath.Join(h.tier.chain.dir, folder), h.tier.dir(folder)
	if err := h.files.Download(ctx, from, copies); err != nil {
		return false, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return false, err
	}
	for _, file := range from.Paths {
		if filepath.Ext(file) == ".log" {
			continue // it is empty; Pebble would replay it, and write the manifest again and again where the disk fails just then
		}
		if err := diskio.LinkOrCopy(filepath.Join(copies, file), filepath.Join(dir, file)); err != nil {
			return false, err
		}
	}
	d, err := h.tier.open(folder, h.fail)
	if err != nil {
		return false, layout.AsCorrupt(err)
	}
	names, err := d.about(h.options.Groups)
	if err != nil {
		return false, err
	}
	if !h.cache.AdoptTables(names) {
		return false, nil
	}
	d.tables = len(names)
	return true, nil
}

// dir is the folder of the database that has a folder in the chain.
func (t *tier) dir(folder string) string { return filepath.Join(t.options.Dir, databaseFolder+folder) }

// open opens a database, new or on files that are there, as the next one of the store.
func (t *tier) open(folder string, fail func(error)) (*database, error) {
	d, err := openDatabase(t.dir(folder), t.options, false, fail)
	if err == nil {
		t.databases = append(t.databases, d)
	}
	return d, err
}

// giveBack closes the databases from a number on.
func (h *heir) giveBack(from int) error {
	var err error
	for i, d := range h.tier.databases[from:] {
		folder := layout.DatabaseDir(from + i)
		err = errors.Join(err, d.close(), os.RemoveAll(h.tier.dir(folder)), removeDatabase(filepath.Join(h.tier.chain.dir, folder)))
	}
	h.tier.databases = h.tier.databases[:from]
	return err
}

// removeDatabase removes the files of a folder, in which others may be.
func removeDatabase(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !e.IsDir() {
			err = errors.Join(err, os.Remove(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// know notes what an adopted database has: its files in the chain, and its key groups, which Refill loads.
func (h *heir) know(number int, from record.StateHandle) {
	t, d := h.tier, h.tier.databases[number]
	for i, file := range from.Paths {
		t.chain.files, t.chain.blobs = append(t.chain.files, path.Join(layout.DatabaseDir(number), file)), append(t.chain.blobs, from.Blobs[i])
		if layout.Immutable(file) {
			t.learn(path.Join(layout.DatabaseDir(number), d.tableOf(file)), from.Blobs[i])
		}
	}
	for _, group := range from.KeyGroups {
		d.groups.Add(int(group), h.options.Groups)
		h.sourced.Add(int(group), h.options.Groups)
	}
}

// home gives each key group of ours its database: those that come from none are at home in the first.
func (h *heir) home(ctx context.Context) error {
	if len(h.tier.databases) == 0 {
		d, err := h.tier.open("", h.fail)
		if err != nil {
			return err
		}
		d.trimmed = true
	}
	first := h.tier.databases[0]
	for g := range h.options.Groups {
		if h.owned(record.KeyGroup(g)) && !h.sourced.Has(record.KeyGroup(g)) {
			first.groups.Add(g, h.options.Groups)
		}
	}
	// What it may have of these is from before another store had them.
	stale := func(g record.KeyGroup) bool { return first.groups.Has(g) && !h.sourced.Has(g) }
	err := orderly(h.Err, func() (err error) {
		h.stale, err = first.trim(ctx, h.options.Groups, func(g record.KeyGroup) bool { return !stale(g) })
		return err
	})
	if err != nil {
		return err
	}
	return h.cache.MarkCold(h.sourced.List())
}

// readDeltas reads those of the handles that the databases are from. In a chain that goes on they keep their place.
func (h *heir) readDeltas(ctx context.Context, whole bool) error {
	visit := func(e snapfile.Entry) error { return h.takeOwned(ctx, e) }
	for i, handle := range h.from {
		_, deltas := layout.SplitHandle(handle)
		dir := h.tier.chain.dir
		if !whole {
			dir = filepath.Join(h.options.Dir, fmt.Sprintf("deltas-%d", i))
		}
		if len(deltas.Paths) > 0 {
			if err := h.readDeltasOf(ctx, deltas, dir, visit); err != nil {
				return restoring(err, handle)
			}
		}
		if err := readLeftovers(deltas.Paths, h.options, visit); err != nil {
			return err
		}
		if whole {
			c := &h.tier.chain
			c.files, c.blobs = append(c.files, deltas.Paths...), append(c.blobs, deltas.Blobs...)
		} else if err := os.RemoveAll(dir); err != nil {
			return err
		}
	}
	return nil
}

func (h *heir) readDeltasOf(ctx context.Context, deltas record.StateHandle, dir string, visit snapfile.Visitor) error {
	if err := h.files.Download(ctx, deltas, dir); err != nil {
		return err
	}
	for i, file := range deltas.Paths {
		if err := snapfile.ReadFile(filepath.Join(dir, file), h.options.Groups, visit); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		h.deltas.bytes += int(deltas.Blobs[i].Size)
	}
	h.deltas.deltas += len(deltas.Paths)
	return nil
}

// resume goes on with the chain: nothing that the databases have is written again, and where it is whole nothing of the deltas either.
func (h *heir) resume(whole bool) error {
	h.rooted.Store(true)
	snap := h.freeze()
	if err := h.begin(snap); err != nil {
		return err
	}
	h.end(snap, true)
	h.since = growth{sinceBase: h.deltas.bytes, bytes: h.deltas.bytes, deltas: h.deltas.deltas}
	h.complete.Store(whole || h.deltas.deltas == 0)
	return nil
}

// uproot gives up the chain, and has the databases take up what memory has. The next snapshot is a base then.
func (s *Store) uproot(ctx context.Context, t *tier) error {
	restored := t.chain.dir
	t.chain = chain{dir: statedir.LocalCopy(s.options.Dir, 0)}
	s.since = growth{}
	s.rooted.Store(false)
	return errors.Join(s.seal(ctx), os.RemoveAll(restored))
}

// settle gives the files of the chain their place, once those of earlier processes are gone.
func (t *tier) settle() error {
	place := statedir.LocalCopy(t.options.Dir, 0)
	if t.chain.dir == place {
		return nil
	}
	err := os.Rename(t.chain.dir, place)
	if errors.Is(err, os.ErrNotExist) { // nothing was restored
		err = nil
	}
	t.chain.dir = place
	return err
}

func (s *Store) ownsAll(groups []record.KeyGroup) bool {
	return !slices.ContainsFunc(groups, func(g record.KeyGroup) bool { return !s.owned(g) })
}

// readDatabases visits the wanted key groups of stored databases, if there are any.
func readDatabases(ctx context.Context, base record.StateHandle, o Options, files *statedir.Downloader, wanted func(record.KeyGroup) bool,
	visit snapfile.Visitor) error {
	for _, d := range layout.DatabasesOf(base) {
		if !slices.ContainsFunc(d.KeyGroups, wanted) {
			continue
		}
		if err := readDatabase(ctx, d, o, files, wanted, visit); err != nil {
			return err
		}
	}
	return nil
}

func readDatabase(ctx context.Context, h record.StateHandle, o Options, files *statedir.Downloader, wanted func(record.KeyGroup) bool,
	visit snapfile.Visitor) (err error) {
	dir, err := os.MkdirTemp(o.Dir, "restore-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := files.Download(ctx, h, dir); err != nil {
		return err
	}
	var broken error
	db, err := openDatabase(dir, o, true, func(err error) { broken = err })
	if err != nil {
		return layout.AsCorrupt(err)
	}
	defer func() { err = errors.Join(err, db.close(), broken) }()
	names, err := db.about(o.Groups)
	if err != nil {
		return err
	}
	for id, name := range names {
		for _, group := range h.KeyGroups {
			if !wanted(group) {
				continue
			}
			err := db.scanGroup(uint32(id), group, func(key, value []byte) error { //nolint:gosec // tables are few
				return visit(snapfile.Entry{Table: name, Group: group, Key: key, Value: value})
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}
