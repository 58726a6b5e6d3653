package raftcoord

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/internal/formats/duration"
)

// applicant is a server that asks the leader to be, or to stay, in the cluster.
type applicant struct {
	ID      raft.ServerID
	Address raft.ServerAddress
	// Fresh is true if the server has never been a member. CaughtUp is true if its log is recent
	// enough for a promotion.
	Fresh, CaughtUp bool
}

// change is one change of the cluster's members.
type change struct {
	do operation
	id raft.ServerID
	// address is set only when a server is added or updated.
	address raft.ServerAddress
}

type operation int

const (
	remove operation = iota
	demote
	addSpare
	addVoter
)

// electorate is what the leader knows of its cluster.
type electorate struct {
	servers   []raft.Server
	leader    raft.ServerID
	maxVoters int
	// lost returns for how long a server has not answered, or 0 if it answers. A server that has
	// been silent for lostAfter may be replaced.
	lost      func(raft.ServerID) time.Duration
	lostAfter time.Duration
	// machines has the machine of each instance that has named one.
	machines map[string]string
}

// errAnswers means that an applicant cannot yet replace the earlier server of its instance, because
// that server may still be running. The applicant may retry.
var errAnswers = errors.New("another server of the same instance answers still")

// admit returns the membership changes for a join request, or none if the server's entry is up to
// date. A permanent rejection is a *RefusedError. After any other error the server may retry.
func (e electorate) admit(a applicant) ([]change, error) {
	for _, s := range e.servers {
		if s.ID == a.ID {
			return e.keep(s, a), nil
		}
	}
	if !a.Fresh {
		return nil, refused("server %s was removed from the cluster, or replaced by a new disk of the same instance: "+
			"stop it, or clear its directory "+
			"of Raft to let it join as new", a.ID)
	}
	// A new server joins as a non-voter. The configuration may still have a server of the same
	// instance: either its former disk, or another process that uses the same instance ID. That
	// server is removed first, but only if it does not answer. If it is at another address, it must
	// have been silent for lostAfter.
	changes := []change{{addSpare, a.ID, a.Address}}
	for _, s := range e.servers {
		if instanceOf(s.ID) != instanceOf(a.ID) {
			continue
		}
		lost := e.lost(s.ID)
		switch moved := s.Address != serverAddress(s.ID, hostPortOf(a.Address)); {
		case moved && lost > 0 && lost < e.lostAfter:
			return nil, fmt.Errorf("%s, which has just been lost: %w", s.ID, errAnswers)
		case moved && lost == 0:
			return nil, refused("instance id %q is in use at %s: give each instance an id of its own, "+
				"or stop that one and wait %v",
				instanceOf(a.ID), hostPortOf(s.Address), duration.Format(e.lostAfter))
		case lost == 0:
			// The address may be derived from the instance ID, so both servers can advertise the
			// same one. If the old server is gone, its heartbeats will soon fail.
			return nil, fmt.Errorf("%s: %w", s.ID, errAnswers)
		}
		changes = append([]change{{remove, s.ID, ""}}, changes...)
	}
	return changes, nil
}

// keep returns the changes for an applicant that is a member already. s is its entry in Raft's
// configuration. It updates an address that has changed. Otherwise it promotes a non-voter that has
// caught up, if there are fewer than maxVoters, or in place of a voter that has been silent for
// lostAfter, or in place of one that shares its machine with too many others (spread).
func (e electorate) keep(s raft.Server, a applicant) []change {
	voter := s.Suffrage == raft.Voter
	switch {
	case voter && s.Address != a.Address:
		return []change{{addVoter, a.ID, a.Address}}
	case s.Address != a.Address:
		return []change{{addSpare, a.ID, a.Address}}
	case voter || !a.CaughtUp:
		return nil
	}
	voters := 0
	var lost raft.ServerID
	for _, v := range e.servers {
		if v.Suffrage != raft.Voter {
			continue
		}
		voters++
		if e.lost(v.ID) >= e.lostAfter {
			lost = v.ID
		}
	}
	promote := change{addVoter, a.ID, a.Address}
	switch {
	case voters < e.maxVoters:
		return []change{promote}
	case lost != "":
		return []change{{demote, lost, ""}, promote}
	}
	return e.spread(promote)
}

func hostPortOf(a raft.ServerAddress) string {
	_, hostPort := splitAddress(a)
	return hostPort
}

// RefusedError means that a cluster has permanently rejected this instance.
type RefusedError struct {
	// Why is a line for people that says what to do.
	Why string
}

// Error returns Why.
func (e *RefusedError) Error() string { return e.Why }

// OperatorDecides reports that the error needs an administrator. A restart cannot fix it.
func (e *RefusedError) OperatorDecides() bool { return true }

func refused(format string, args ...any) *RefusedError {
	return &RefusedError{Why: fmt.Sprintf(format, args...)}
}

func (o operation) String() string {
	switch o {
	case remove:
		return "removed"
	case demote:
		return "vote taken"
	case addSpare:
		return "added as a spare"
	case addVoter:
		return "given a vote"
	}
	return "unknown"
}
