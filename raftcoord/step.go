package raftcoord

import (
	"errors"
	"fmt"
	"slices"
)

var (
	// ErrStale means that a command belongs to an attempt that is not the newest: its sender no
	// longer coordinates.
	ErrStale = errors.New("the attempt is over")
	// ErrOrder means that a command is invalid in the current state, which indicates a bug in the
	// coordinator.
	ErrOrder = errors.New("the command is out of order")
)

// step applies a command. It is deterministic, because every server must reach the same state. On
// error it returns the state unchanged. It never modifies s or its slices in place.
func step(s State, c Command) (State, error) {
	if err := c.check(); err != nil {
		return s, err
	}
	switch c := c.(type) {
	case SetCluster:
		s.Cluster = c.Cluster
		return s, nil
	case SetMember:
		return s.setMember(c.Member)
	case RemoveMember:
		return s.removeMember(c.ID), nil
	case NewAttempt:
		return s.newAttempt(c)
	case Restored:
		return s.restored(c)
	case Prepared:
		return s.prepare(c)
	case Committed:
		return s.commit(c)
	}
	return s, fmt.Errorf("%w: %T", errInvalid, c)
}

func (s State) setMember(m Member) (State, error) {
	at, found := s.member(m.ID)
	if !found && len(s.Members) >= maxMembers {
		return s, fmt.Errorf("%w: member %q would be one more than %d", ErrOrder, m.ID, maxMembers)
	}
	s.Members = slices.Clone(s.Members)
	if found {
		s.Members[at] = m
	} else {
		s.Members = slices.Insert(s.Members, at, m)
	}
	return s, nil
}

func (s State) removeMember(id string) State {
	if at, found := s.member(id); found {
		s.Members = slices.Delete(slices.Clone(s.Members), at, at+1)
	}
	return s
}

func (s State) newAttempt(c NewAttempt) (State, error) {
	if c.Attempt <= s.Attempt {
		return s, fmt.Errorf("attempt %d after attempt %d: %w", c.Attempt, s.Attempt, ErrStale)
	}
	s.Attempt, s.Leader, s.Restored = c.Attempt, c.Leader, false
	s.Participants = slices.Clone(c.Members)
	return s, nil
}

func (s State) restored(c Restored) (State, error) {
	switch {
	case c.Attempt != s.Attempt:
		return s, fmt.Errorf("attempt %d, the newest is %d: %w", c.Attempt, s.Attempt, ErrStale)
	case s.Restored && c.Checkpoint == s.Committed && len(s.Prepared) == 0:
		return s, nil // a retry after a lost response
	case s.Restored:
		return s, fmt.Errorf("attempt %d is restored already: %w", s.Attempt, ErrOrder)
	}
	s.Restored, s.Committed, s.Prepared = true, c.Checkpoint, nil
	return s, nil
}

// prepare appends a checkpoint to s.Prepared. The attempt must be the newest and restored, and the
// checkpoint must directly follow the last one. At most maxPrepared checkpoints may wait. A repeated
// command changes nothing, so the coordinator may retry.
func (s State) prepare(c Prepared) (State, error) {
	switch {
	case c.Attempt != s.Attempt:
		return s, fmt.Errorf("checkpoint %d of attempt %d, the newest is %d: %w",
			c.Checkpoint, c.Attempt, s.Attempt, ErrStale)
	case slices.Contains(s.Prepared, c):
		return s, nil
	case !s.Restored || c.Checkpoint != s.last()+1:
		return s, fmt.Errorf("checkpoint %d is prepared after %d (attempt restored: %t): %w",
			c.Checkpoint, s.last(), s.Restored, ErrOrder)
	case len(s.Prepared) >= maxPrepared:
		return s, fmt.Errorf("checkpoint %d would be the %dth that waits for its commit: %w",
			c.Checkpoint, maxPrepared+1, ErrOrder)
	}
	s.Prepared = append(slices.Clone(s.Prepared), c)
	return s, nil
}

// commit moves the oldest prepared checkpoint to s.Committed. The attempt must be the newest and
// restored. A repeated command changes nothing, so the coordinator may retry.
func (s State) commit(c Committed) (State, error) {
	switch {
	case c.Attempt != s.Attempt:
		return s, fmt.Errorf("commit of %d of attempt %d, the newest is %d: %w", c.Checkpoint, c.Attempt, s.Attempt, ErrStale)
	case s.Restored && c.Checkpoint == s.Committed:
		return s, nil
	case !s.Restored || len(s.Prepared) == 0 || c.Checkpoint != s.Committed+1:
		return s, fmt.Errorf("checkpoint %d is committed after %d, with %d prepared (attempt restored: %t): %w",
			c.Checkpoint, s.Committed, len(s.Prepared), s.Restored, ErrOrder)
	}
	s.Committed, s.Prepared = c.Checkpoint, slices.Clone(s.Prepared[1:])
	return s, nil
}
