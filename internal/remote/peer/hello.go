package peer

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// Version is the version of the protocol between instances: of the handshake, and of all that the
// kinds of connections carry. Only the same one is spoken. It grows with every change that the
// version before would not understand, or would misread.
const Version uint16 = 6

// Levels number the optional additions to Version. An instance announces its level, and a
// coordinator uses an addition only if all instances of the attempt have it.
const (
	// LevelChecks adds the plans with record checks (control.Deploy.Checks).
	LevelChecks = 1
	// LevelHandover adds control.End.Drained, control.Ended and control.Services. Each connection
	// uses them if both of its ends have the level.
	LevelHandover = 2
	// LevelRevisions adds the check whether a revision can take over (admin.Peers.Check), and spares
	// beyond the number of subtasks.
	LevelRevisions = 3
	// LevelSilence adds the Raft leader's report of silent servers to the messages of KindJoin. Each
	// connection uses it if both of its ends have the level.
	LevelSilence = 4
	// LevelLeads adds record.Watermark.Leads. Each connection uses it if both of its ends have the level.
	LevelLeads = 5
	// LevelInternalHeaders adds the headers of record.InternalPrefix. Each connection carries them if
	// both of its ends have the level, and an in-flight file has them if all instances do.
	LevelInternalHeaders = 6
	// LevelBackfill adds control.Deploy.Backfill. An attempt with one leaves out the instances below it.
	LevelBackfill = 7
	// LevelSecondBackfill adds version 2 of control.Deploy.Backfill.
	LevelSecondBackfill = 8
	// LevelStateForms adds control.Deploy.SecondForms. An attempt that restores such state leaves out
	// the instances below it.
	LevelStateForms = 7
	// LevelPreload adds control.Preload, control.Preloaded and control.Idleness. A coordinator plans
	// moves only while all connected instances have it.
	LevelPreload = 8
	// LevelShortcuts adds control.Deploy.Shortcuts and ExactSums. An attempt that restores such state
	// leaves out the instances below it.
	LevelShortcuts = 8
	// level is that of this binary.
	level = LevelSecondBackfill
)

const (
	magic      = "weir"
	headerSize = len(magic) + 2 + 4
	// maxBody bounds the JSON of a frame, in bytes.
	maxBody = 4 << 10
	// maxName bounds each text of a hello, in bytes.
	maxName = 255
)

// The kinds of connections.
const (
	// KindRaft carries the RPCs of Raft, KindJoin the questions before an instance is a member: both are raftcoord's.
	KindRaft = "raft"
	KindJoin = "join"
	// KindControl is between the coordinator and a worker.
	KindControl = "control"
	// KindExchange carries batches and barriers between two workers.
	KindExchange = "exchange"
)

var errFrame = errors.New("this is no hello of Weir: is the address that of another service, " +
	"or is TLS set on one side only?")

// Hello is what one side of a connection says of itself.
type Hello struct {
	// Version is the protocol's; the frame carries it.
	Version uint16 `json:"-"`
	Job     string `json:"job"`
	// Instance is the id of the instance, Address where it says that it can be reached.
	Instance string `json:"instance"`
	Address  string `json:"address"`
	// Process was drawn when the port was opened: it tells two that say the same of themselves apart.
	Process string `json:"process"`
	// Kind is what the connection is for.
	Kind string `json:"kind"`
	// Build names the version of Weir, for people.
	Build string `json:"build,omitempty"`
	// Pipeline tells pipelines apart: two instances with the same one run the same. It is empty where that means nothing.
	Pipeline string `json:"pipeline,omitempty"`
	// Attempt is the one that the caller works in, 0 where that means nothing.
	Attempt int64 `json:"attempt,omitempty"`
	// Level is the newest optional addition to the protocol that the instance has.
	Level int `json:"level,omitempty"`
}

func (h Hello) check() error {
	for _, f := range []struct{ name, value string }{
		{"job", h.Job}, {"instance", h.Instance}, {"address", h.Address}, {"process", h.Process}, {"kind", h.Kind},
	} {
		if f.value == "" || len(f.value) > maxName {
			return fmt.Errorf("%s of %d bytes in a hello: must have 1 to %d", f.name, len(f.value), maxName)
		}
	}
	if max(len(h.Build), len(h.Pipeline)) > maxName || h.Attempt < 0 {
		return fmt.Errorf("build of %d bytes, pipeline of %d and attempt %d in a hello: at most %d, at least 0",
			len(h.Build), len(h.Pipeline), h.Attempt, maxName)
	}
	return nil
}

// answer is the reply to a hello: a hello, or a refusal.
type answer struct {
	Hello   *Hello        `json:"hello,omitempty"`
	Refused *RefusedError `json:"refused,omitempty"`
}

// encode frames a hello or an answer.
func encode(body any) ([]byte, error) {
	content, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	if len(content) > maxBody {
		return nil, fmt.Errorf("a hello of %d bytes: at most %d are sent", len(content), maxBody)
	}
	frame := binary.BigEndian.AppendUint16([]byte(magic), Version)
	frame = binary.BigEndian.AppendUint32(frame, uint32(len(content))) //nolint:gosec // bounded above
	return append(frame, content...), nil
}

// decode reads one frame and not a byte more. A version that is not ours is a *RefusedError, and
// nothing after the header is read.
func decode(r io.Reader, body any) error {
	var header [headerSize]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return err
	}
	if string(header[:len(magic)]) != magic {
		return errFrame
	}
	if v := binary.BigEndian.Uint16(header[len(magic):]); v != Version {
		return refuse(ReasonVersion, "it speaks version %d of the protocol between instances, this one %d: "+
			"run the same version of Weir everywhere",
			v, Version)
	}
	size := binary.BigEndian.Uint32(header[len(magic)+2:])
	if size > maxBody {
		return fmt.Errorf("a hello of %d bytes, at most %d are read: %w", size, maxBody, errFrame)
	}
	content := make([]byte, size)
	if _, err := io.ReadFull(r, content); err != nil {
		return err
	}
	d := json.NewDecoder(bytes.NewReader(content))
	if err := d.Decode(body); err != nil {
		return fmt.Errorf("%w (%w)", errFrame, err)
	}
	return nil
}

func readHello(r io.Reader) (Hello, error) {
	h := Hello{Version: Version}
	if err := decode(r, &h); err != nil {
		return Hello{}, err
	}
	return h, h.check()
}

// readAnswer returns the called's hello, or its *RefusedError as the error.
func readAnswer(r io.Reader) (Hello, error) {
	var a answer
	switch err := decode(r, &a); {
	case err != nil:
		return Hello{}, err
	case a.Refused != nil:
		return Hello{}, a.Refused
	case a.Hello == nil:
		return Hello{}, errFrame
	}
	a.Hello.Version = Version
	return *a.Hello, a.Hello.check()
}
