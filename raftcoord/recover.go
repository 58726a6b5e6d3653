package raftcoord

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/hashicorp/raft"
)

// RecoverOptions identify the stopped instance to recover from, and its Raft directory.
type RecoverOptions struct {
	Job, Instance string
	// Address is where the instance will be reached, host:port.
	Address string
	Dir     string
	Logger  *slog.Logger
}

var errNothing = errors.New("it has no log of an instance: run this on the machine of an instance that has survived, " +
	"with its pipeline file")

// Recover forces a new cluster from this instance's disk, after a majority of the voters is
// permanently lost. It returns the recovered state. The instance must be stopped. If Recover fails
// partway, it can be called again.
//
// The instance then leads a cluster with a new ID, as its only member. Other instances are rejected
// until their directories are cleared. Log entries that only they had are lost. That does not
// change the job's results, because the ledger topic in Kafka, not Raft's log, decides which
// checkpoint was committed.
func Recover(opts RecoverOptions) (State, error) {
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	// Check before creating any file, so that an unrelated directory does not become a Raft
	// directory.
	if _, err := opts.identity(); err != nil {
		return State{}, err
	}
	lock, err := lockDir(opts.Dir)
	if err != nil {
		return State{}, err
	}
	log, err := openLog(opts.Dir)
	if err != nil {
		return State{}, errors.Join(err, lock.Close())
	}
	s, err := opts.recover(log)
	return s, errors.Join(err, log.Close(), lock.Close())
}

// identity reads the identity file in o.Dir. It fails if that is missing, or if it belongs to
// another job or instance.
func (o RecoverOptions) identity() (identity, error) {
	id, found, err := readIdentity(o.Dir, o.Job, o.Instance)
	if err == nil && !found {
		err = fmt.Errorf("%s: %w", o.Dir, errNothing)
	}
	return id, err
}

func (o RecoverOptions) recover(log logStore) (State, error) {
	logger := raftLogger(o.Logger, isClosing)
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(o.Dir, 2, logger)
	if err != nil {
		return State{}, fmt.Errorf("snapshots of Raft: %w", err)
	}
	used, err := raft.HasExistingState(log, log, snapshots)
	if err != nil {
		return State{}, fmt.Errorf("log of Raft: %w", err)
	}
	id, err := o.identity()
	if err != nil {
		return State{}, err
	}
	if !used {
		return State{}, fmt.Errorf("%s: %w", o.Dir, errNothing)
	}
	// Write the new cluster ID first. After a crash, the old members are then already rejected, and
	// a second call completes the recovery.
	id.Cluster = newID()
	if err := id.write(o.Dir); err != nil {
		return State{}, err
	}
	var fault error
	m := newMachine(func() {}, func(err error) { fault = errors.Join(fault, err) })
	address := serverAddress(id.server(), o.Address)
	alone := raft.Configuration{Servers: []raft.Server{{ID: id.server(), Address: address, Suffrage: raft.Voter}}}
	c := raft.DefaultConfig()
	c.LocalID, c.Logger, c.NoLegacyTelemetry = id.server(), logger, true
	_, transport := raft.NewInmemTransport(address) // used only to encode addresses
	err = raft.RecoverCluster(c, m, log, log, snapshots, transport, alone)
	if err = errors.Join(fault, err); err != nil {
		return State{}, fmt.Errorf("recovering Raft: %w", err)
	}
	return m.current(), nil
}
