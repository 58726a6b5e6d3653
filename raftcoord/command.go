package raftcoord

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/record"
)

// Command changes the State. This file defines all commands.
type Command interface {
	// kind names the command in the log.
	kind() string
	// check validates the command independently of the state.
	check() error
}

// SetCluster stores the ID of the cluster. Only the Node issues this command, not its callers.
type SetCluster struct {
	Cluster string `json:"cluster"`
}

// SetMember adds or changes a member.
type SetMember struct {
	Member Member `json:"member"`
}

// RemoveMember removes a member. An unknown member is not an error.
type RemoveMember struct {
	ID string `json:"id"`
}

// NewAttempt begins an attempt. Its number must exceed all earlier ones. The coordinator chooses
// it, because the ledger may record a later attempt than the State. The prepared checkpoints of
// earlier attempts stay in the State until the command Restored clears them.
type NewAttempt struct {
	Attempt record.Attempt `json:"attempt"`
	// Leader is the instance that coordinates it, Members are those that run it.
	Leader  string   `json:"leader"`
	Members []string `json:"members"`
}

// Restored records that the newest attempt has resolved all in-doubt transactions. It resumes from
// Checkpoint, the last one committed in Kafka, or from scratch if that is 0. An attempt applies it
// once, before its first Prepared.
type Restored struct {
	Attempt    record.Attempt      `json:"attempt"`
	Checkpoint record.CheckpointID `json:"checkpoint"`
}

// Prepared says that a checkpoint is durable and may be committed. Checkpoints follow each other without gaps.
type Prepared struct {
	Attempt    record.Attempt      `json:"attempt"`
	Checkpoint record.CheckpointID `json:"checkpoint"`
	// Identity is the transaction that holds the checkpoint's output. Manifest locates its
	// manifest.
	Identity record.Identity `json:"identity"`
	Manifest record.Blob     `json:"manifest"`
}

// Committed says that the oldest prepared checkpoint is committed.
type Committed struct {
	Attempt    record.Attempt      `json:"attempt"`
	Checkpoint record.CheckpointID `json:"checkpoint"`
}

func (SetCluster) kind() string   { return "set_cluster" }
func (SetMember) kind() string    { return "set_member" }
func (RemoveMember) kind() string { return "remove_member" }
func (NewAttempt) kind() string   { return "new_attempt" }
func (Restored) kind() string     { return "restored" }
func (Prepared) kind() string     { return "prepared" }
func (Committed) kind() string    { return "committed" }

const (
	// maxText bounds a name in bytes, maxMembers the instances of a job.
	maxText    = 1024
	maxMembers = 1000
)

var errInvalid = errors.New("invalid command")

// text returns an error for the first of values that is empty or longer than maxText.
func text(values ...string) error {
	for _, v := range values {
		if v == "" || len(v) > maxText {
			return fmt.Errorf("%w: a name of %d bytes, must have 1 to %d", errInvalid, len(v), maxText)
		}
	}
	return nil
}

func number[T ~int64 | ~int](name string, value, least T) error {
	if value < least {
		return fmt.Errorf("%w: %s %d, must be at least %d", errInvalid, name, value, least)
	}
	return nil
}

func (c SetCluster) check() error   { return text(c.Cluster) }
func (c RemoveMember) check() error { return text(c.ID) }

func (c SetMember) check() error {
	if len(c.Member.Version) > maxText {
		return fmt.Errorf("%w: a version of %d bytes, at most %d", errInvalid, len(c.Member.Version), maxText)
	}
	return errors.Join(text(c.Member.ID, c.Member.Address), number("subtasks", c.Member.Subtasks, 0))
}

func (c NewAttempt) check() error {
	if len(c.Members) == 0 || len(c.Members) > maxMembers {
		return fmt.Errorf("%w: attempt %d with %d members, must have 1 to %d",
			errInvalid, c.Attempt, len(c.Members), maxMembers)
	}
	return errors.Join(number("attempt", c.Attempt, 1), text(c.Leader), text(c.Members...))
}

func (c Restored) check() error {
	return errors.Join(number("attempt", c.Attempt, 1), number("checkpoint", c.Checkpoint, 0))
}

func (c Prepared) check() error {
	// These names may be empty, as the transactional ID is in a job without transactions.
	for _, v := range []string{c.Identity.TransactionalID, c.Manifest.Name, c.Manifest.Digest} {
		if len(v) > maxText {
			return fmt.Errorf("%w: a name of %d bytes, at most %d", errInvalid, len(v), maxText)
		}
	}
	return errors.Join(number("attempt", c.Attempt, 1), number("checkpoint", c.Checkpoint, 1))
}

func (c Committed) check() error {
	return errors.Join(number("attempt", c.Attempt, 1), number("checkpoint", c.Checkpoint, 1))
}
