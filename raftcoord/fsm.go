package raftcoord

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// machine is the state machine as hashicorp/raft drives it, from one goroutine; any goroutine may read the state.
type machine struct {
	// changed is called after each change. failed is called with an error that makes this server's
	// state diverge from the others'.
	changed func()
	failed  func(error)
	// configured, if not nil, is told of each configuration of the cluster, once it is committed.
	configured func(raft.Configuration)
	mu         struct {
		sync.Mutex
		state State
		// broken is the error that keeps the state from following the log, or nil.
		broken error
	}
}

func newMachine(changed func(), failed func(error)) *machine {
	return &machine{changed: changed, failed: failed}
}

// current returns a copy of the state.
func (m *machine) current() State {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.state.clone()
}

// Apply implements raft.FSM. It returns nil or the error of the command. After an unknown command
// it applies no more, so that the state still matches a prefix of the log.
func (m *machine) Apply(log *raft.Log) any {
	if log.Type != raft.LogCommand {
		return nil
	}
	if err := m.fault(); err != nil {
		return err
	}
	command, err := decodeCommand(log.Data)
	if err != nil {
		return m.spoil(fmt.Errorf("entry %d of the log: %w", log.Index, err))
	}
	m.mu.Lock()
	m.mu.state, err = step(m.mu.state, command)
	m.mu.Unlock()
	if err != nil {
		return err
	}
	m.changed()
	return nil
}

// StoreConfiguration implements raft.ConfigurationStore.
func (m *machine) StoreConfiguration(_ uint64, c raft.Configuration) {
	if m.configured != nil {
		m.configured(c)
	}
}

func (m *machine) fault() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.broken
}

// spoil marks the machine as broken by err, and returns err.
func (m *machine) spoil(err error) error {
	m.mu.Lock()
	m.mu.broken = err
	m.mu.Unlock()
	m.failed(err)
	return err
}

// Snapshot implements raft.FSM. It fails after an unknown command. Otherwise log compaction would
// discard that command, and a newer version of Weir could not apply it.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	if err := m.fault(); err != nil {
		return nil, err
	}
	data, err := encodeState(m.current())
	return snapshot(data), err
}

// Restore implements raft.FSM.
func (m *machine) Restore(r io.ReadCloser) error {
	s, err := decodeState(r)
	if err := errors.Join(err, r.Close()); err != nil {
		return m.spoil(err)
	}
	m.mu.Lock()
	m.mu.state = s
	m.mu.Unlock()
	m.changed()
	return nil
}

// snapshot is an encoded state.
type snapshot []byte

// Persist implements raft.FSMSnapshot.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (snapshot) Release() {}
