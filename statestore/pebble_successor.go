package statestore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/internal/durable"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/statedir"
)

// successor is a base that is stored behind the stream. It may have some GB to upload, for which no checkpoint can wait: its transaction would
// time out. So the checkpoints go on with layers and deltas on the base before, and when all of the new one is stored it takes its place, with
// what has come since.
type successor struct {
	// after is the checkpoint whose state it has.
	after record.CheckpointID
	dir   string
	// known were the files that the checkpoint store had before.
	known []string
	behind
}

// behind is something that is stored behind the stream.
type behind struct {
	stop context.CancelFunc
	done chan struct{}
	// chain and err are what has become of it, once done is closed.
	chain chain
	err   error
}

func (b *behind) begin(store func(context.Context) (chain, error)) {
	ctx, stop := context.WithCancel(context.Background())
	b.stop, b.done = stop, make(chan struct{})
	go func() {
		defer close(b.done)
		b.chain, b.err = store(ctx)
	}()
}

// ready says whether it is stored, or could not be. Where the stream cannot go on without, it waits for that.
func (b *behind) ready(ctx context.Context, wait bool) (bool, error) {
	if !wait {
		select {
		case <-b.done:
			return true, nil
		default:
			return false, nil
		}
	}
	select {
	case <-b.done:
		return true, nil
	case <-ctx.Done():
		return false, context.Cause(ctx)
	}
}

// giveUp ends it. What is stored of it stays.
func (b *behind) giveUp() {
	b.stop()
	<-b.done
}

// beginSuccessor takes a Pebble checkpoint of the databases, which have just taken up a layer, and begins to store it. The uploader is that of
// the snapshot: it serves the store as long as there is one.
func (t *tier) beginSuccessor(s *Snapshot, up Uploader) error {
	next := &successor{after: s.n, dir: filepath.Join(t.options.Dir, statedir.NextBaseDir), known: t.knows()}
	if err := errors.Join(t.room(), os.RemoveAll(next.dir)); err != nil {
		return err
	}
	if err := orderly(s.store.Err, func() error { return t.checkpoint(next.dir) }); err != nil {
		return errors.Join(fmt.Errorf("taking a checkpoint of the database: %w", err), os.RemoveAll(next.dir))
	}
	t.next = next
	next.begin(func(ctx context.Context) (chain, error) {
		return t.uploadAll(ctx, next.dir, next.after, up, 1) // it has time, and the stream needs the processors
	})
	return nil
}

// succeed makes the successor the base of the chain, if it is stored, or once the layers are too many to go on without. It waits for a snapshot that is
// tried again, and has written into the folder of the chain.
func (t *tier) succeed(ctx context.Context, s *Snapshot) error {
	next := t.next
	if next == nil || s.written {
		return nil
	}
	layers, _ := t.chain.layers(next.after)
	if ready, err := next.ready(ctx, layers >= 2*maxLayers*len(t.databases)); !ready {
		return err
	}
	if errors.Is(next.err, durable.ErrSync) {
		return next.err // as when a checkpoint waits for it
	}
	if next.err != nil {
		t.withoutBase(next.after, next.err)
		return t.giveUpSuccessor()
	}
	return t.install(next, statedir.LocalCopy(t.options.Dir, s.n))
}

// withoutBase tells why there is no base of a checkpoint's state.
func (t *tier) withoutBase(n record.CheckpointID, err error) {
	t.options.Log.Warn("a base could not be stored; checkpoints go on without, and it is tried again later", "operator", t.options.Operator,
		"subtask", t.options.Subtask, "checkpoint", n, "error", err)
}

// install puts what the chain has gained since on top of a successor, and makes that the chain. The folder is named after the first checkpoint
// that needs it. Trying again goes on where it failed.
func (t *tier) install(next *successor, dir string) error {
	needless := func(file string) bool { return layout.IsBlob(file) && !slices.Contains(t.chain.files, file) } // a layer since has taken them over
	fresh := next.chain.without(needless, dir)
	for i, file := range t.chain.files {
		if layout.IsBlob(file) && slices.Contains(fresh.files, file) || !layout.IsBlob(file) && layout.CheckpointOf(file) <= next.after {
			continue
		}
		if err := os.Link(filepath.Join(t.chain.dir, file), filepath.Join(next.dir, file)); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		fresh.files, fresh.blobs = append(fresh.files, file), append(fresh.blobs, t.chain.blobs[i])
	}
	if err := errors.Join(os.RemoveAll(dir), os.Rename(next.dir, dir)); err != nil {
		return err
	}
	chain{dir: dir, files: next.chain.files}.prune(needless)
	statedir.ListDigests(dir, fresh.files, fresh.blobs)
	t.forget(next.known, next.chain.files)
	t.chain, t.next, t.looked = fresh, nil, 0
	return nil
}

// giveUpSuccessor ends its upload. A later base may have the same files.
func (t *tier) giveUpSuccessor() error {
	next := t.next
	if next == nil {
		return nil
	}
	next.giveUp()
	t.next = nil
	return os.RemoveAll(next.dir)
}
