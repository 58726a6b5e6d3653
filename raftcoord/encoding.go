package raftcoord

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// format is the version of commands and snapshots. Logs on disk outlive an upgrade, so within one
// version the JSON names and their meanings must never change.
const format = 2

const (
	// maxCommand and maxSnapshot bound what is read, in bytes.
	maxCommand  = 2 << 20
	maxSnapshot = 16 << 20
)

// ErrFormat means that the log or a snapshot was written by an unknown version of Weir. It is
// fatal, because skipping a command would make this server's state diverge.
var ErrFormat = errors.New("unknown format of the coordination log: use the version of Weir that wrote it")

type commandEnvelope struct {
	Version int             `json:"version"`
	Kind    string          `json:"kind"`
	Body    json.RawMessage `json:"body"`
}

// encodeCommand returns a command as the log holds it.
func encodeCommand(c Command) ([]byte, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	body, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	data, err := json.Marshal(commandEnvelope{format, c.kind(), body})
	if err == nil && len(data) > maxCommand {
		return nil, fmt.Errorf("%w: %s of %d bytes, at most %d", errInvalid, c.kind(), len(data), maxCommand)
	}
	return data, err
}

// decodeCommand reads what encodeCommand returned.
func decodeCommand(data []byte) (Command, error) {
	var e commandEnvelope
	if err := strict(data, maxCommand, &e); err != nil {
		return nil, err
	}
	if e.Version != format {
		return nil, fmt.Errorf("command of version %d: %w", e.Version, ErrFormat)
	}
	switch e.Kind {
	case SetCluster{}.kind():
		return decodeBody[SetCluster](e.Body)
	case SetMember{}.kind():
		return decodeBody[SetMember](e.Body)
	case RemoveMember{}.kind():
		return decodeBody[RemoveMember](e.Body)
	case NewAttempt{}.kind():
		return decodeBody[NewAttempt](e.Body)
	case Restored{}.kind():
		return decodeBody[Restored](e.Body)
	case Prepared{}.kind():
		return decodeBody[Prepared](e.Body)
	case Committed{}.kind():
		return decodeBody[Committed](e.Body)
	}
	return nil, fmt.Errorf("command %q: %w", e.Kind, ErrFormat)
}

func decodeBody[C Command](body []byte) (Command, error) {
	var c C
	if err := strict(body, maxCommand, &c); err != nil {
		return nil, err
	}
	return c, nil
}

type snapshotEnvelope struct {
	Version int             `json:"version"`
	SHA256  string          `json:"sha256"`
	State   json.RawMessage `json:"state"`
}

// encodeState returns a snapshot: an envelope with the state as JSON and the SHA-256 of that JSON.
func encodeState(s State) ([]byte, error) {
	body, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	digest := sha256.Sum256(body)
	return json.Marshal(snapshotEnvelope{format, hex.EncodeToString(digest[:]), body})
}

// decodeState reads what encodeState returned.
func decodeState(r io.Reader) (State, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxSnapshot+1))
	if err != nil {
		return State{}, fmt.Errorf("snapshot of the coordination state: %w", err)
	}
	var e snapshotEnvelope
	if err := strict(data, maxSnapshot, &e); err != nil {
		return State{}, fmt.Errorf("snapshot of the coordination state: %w", err)
	}
	if e.Version != format {
		return State{}, fmt.Errorf("snapshot of version %d: %w", e.Version, ErrFormat)
	}
	if digest := sha256.Sum256(e.State); hex.EncodeToString(digest[:]) != e.SHA256 {
		return State{}, fmt.Errorf("snapshot of the coordination state is damaged, its digest is another: %w", ErrFormat)
	}
	var s State
	if err := strict(e.State, maxSnapshot, &s); err != nil {
		return State{}, fmt.Errorf("snapshot of the coordination state: %w", err)
	}
	return s, nil
}

// strict decodes exactly one JSON value. It rejects unknown fields and trailing data, so that
// nothing is silently ignored.
func strict(data []byte, limit int, into any) error {
	if len(data) > limit {
		return fmt.Errorf("%d bytes, at most %d: %w", len(data), limit, ErrFormat)
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return fmt.Errorf("%w (%w)", ErrFormat, err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return fmt.Errorf("more than one value: %w", ErrFormat)
	}
	return nil
}
