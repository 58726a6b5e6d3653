package raftcoord

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
)

// runEphemeral is Run for an instance with Options.Group. It marks the Raft log for deletion in two
// cases: the server has left its cluster during a graceful stop, or it has abandoned its cluster to
// join again as a new server (ErrRejoin).
func (n *Node) runEphemeral(ctx context.Context, lead func(context.Context) error) error {
	quit := n.joinGroup(ctx)
	defer quit()
	stopWatching := n.watchLeader(ctx)
	err := n.takePart(ctx, lead, n.discover, n.removeSilent, n.reportSilent)
	discard := errors.Is(err, ErrRejoin)
	if err == nil {
		n.announceStop(ctx, func() { discard = n.departAtEnd(context.WithoutCancel(ctx)) })
	}
	stopWatching()
	if discard {
		if err := n.discard(err); err != nil {
			return n.finish(err)
		}
	}
	return n.finish(err)
}

// joinGroup keeps this instance in the group until quit is called, which is after it has left the
// cluster.
func (n *Node) joinGroup(ctx context.Context) (quit func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	n.publish()
	var running sync.WaitGroup
	running.Go(func() {
		if err := n.opts.Group.Run(ctx); err != nil {
			n.fail(err)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// departAtEnd leaves the cluster and reports whether the log is obsolete. A server that could not
// leave keeps its log, because its vote may restore the quorum after a restart. The last server
// of a cluster (errLast) has nobody to vote with, so its log is obsolete too.
func (n *Node) departAtEnd(ctx context.Context) bool {
	done := make(chan struct{})
	defer close(done)
	go func() { // Raft blocks if nobody reads its changes of leadership
		for {
			select {
			case <-n.leading:
			case <-done:
				return
			}
		}
	}()
	err := n.depart(ctx)
	if err != nil && !errors.Is(err, errLast) {
		n.log.Warn("this instance stops as a member; the remaining instances remove it or form a new cluster", "error", err)
		return false
	}
	return true
}

// discardedFile marks a directory whose log the next Open deletes. One file makes the decision
// atomic: a log without its votes, or votes without their log, must never be used. The file is
// empty, or has a nextCluster in JSON.
const discardedFile = "discarded"

// discard marks the log for deletion. cause is the error that has ended Run, or nil.
func (n *Node) discard(cause error) error {
	var next []byte
	if reform, ok := errors.AsType[*reformError](cause); ok {
		next, _ = json.Marshal(reform.nextCluster) // a string and a number always encode
	}
	if err := markDiscarded(n.opts.Dir, next); err != nil {
		return fmt.Errorf("%w: %w", ErrDisk, err)
	}
	return nil
}

// readNextCluster returns the content of discardedFile, or the zero value if it has no valid one.
func readNextCluster(dir string) (next nextCluster) {
	data, err := os.ReadFile(filepath.Join(dir, discardedFile))
	if err != nil || strict(data, maxMessage, &next) != nil {
		return nextCluster{}
	}
	return next
}

func markDiscarded(dir string, content []byte) error {
	if err := writeFile(filepath.Join(dir, discardedFile), content); err != nil {
		return err
	}
	return syncDir(dir)
}

// clearDiscarded deletes a log that was discarded. An ephemeral instance also deletes the log of
// another instance of its job, such as a container with another host name. The caller holds the
// directory's lock.
func clearDiscarded(o Options) error {
	id, _, err := readIdentity(o.Dir, o.Job, o.Peer.Instance())
	if o.ephemeral() && errors.Is(err, errForeignDisk) && id.Job == o.Job {
		if err := markDiscarded(o.Dir, nil); err != nil {
			return err
		}
	}
	marker := filepath.Join(o.Dir, discardedFile)
	if _, err := os.Stat(marker); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	log := filepath.Join(o.Dir, "log")
	err = errors.Join(os.RemoveAll(filepath.Join(log, logFile)), os.RemoveAll(filepath.Join(o.Dir, identityFile)),
		removeSnapshots(o.Dir))
	if err == nil {
		err = errors.Join(os.MkdirAll(log, 0o700), syncDir(log), syncDir(o.Dir))
	}
	if err != nil {
		return fmt.Errorf("delete the discarded Raft log: %w", err)
	}
	return errors.Join(os.Remove(marker), syncDir(o.Dir))
}

// removeSnapshots deletes Raft's snapshots, and nothing else that may be in their directory.
func removeSnapshots(dir string) error {
	dir = filepath.Join(dir, "snapshots")
	states, err := fs.Glob(os.DirFS(dir), "*/state.bin")
	for _, state := range states {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, filepath.Dir(state))), syncDir(dir))
	}
	return err
}
