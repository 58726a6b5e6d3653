package control

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/weirstream/weir/record"
)

// A Deploy that exceeds one frame is sent in parts: one message for each of its States, and then the
// Deploy without them. Every smaller message is one frame.

// maxFrames limits the total size of the parts of a Deploy, as a multiple of the limit of one
// frame. That is 1.5 GiB, which suffices because a checkpoint's manifest has at most 1 GiB.
const maxFrames = 6

var errFrameSize = errors.New("a control message is too large")

// put writes a message in frames of at most limit bytes.
func put(w io.Writer, m Message, limit int) error {
	if m.Deploy == nil {
		return putFrame(w, m, limit)
	}
	// Try one frame only if the Deploy may fit. Encoding a huge one only to find it too large would
	// delay the heartbeats, which this goroutine sends too.
	if inlineBytes(m.Deploy.States) <= limit {
		if err := putFrame(w, m, limit); !errors.Is(err, errFrameSize) {
			return err
		}
	}
	rest := *m.Deploy
	for i := range rest.States {
		if err := putFrame(w, Message{State: &rest.States[i]}, limit); err != nil {
			return err
		}
	}
	rest.States = nil
	return putFrame(w, Message{Deploy: &rest}, limit)
}

// inlineBytes returns the size in JSON of the state that the handles carry inline, and not in files.
func inlineBytes(states []record.StateHandle) (size int) {
	for i := range states {
		size += base64.StdEncoding.EncodedLen(len(states[i].Inline))
	}
	return size
}

// putFrame writes the length of a message in four bytes, and its JSON. It writes nothing if the JSON
// exceeds limit.
func putFrame(w io.Writer, m Message, limit int) error {
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	if len(text) > limit {
		return fmt.Errorf("%w: it has %d bytes, and the limit is %d", errFrameSize, len(text), limit)
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(text))), text...))
	return err
}

// readWhole reads a message that put has written with the given limit. It joins the parts of a
// large Deploy, and rejects parts that are followed by anything but a Deploy without States.
func readWhole(r io.Reader, limit int) (Message, error) {
	var states []record.StateHandle
	// Each part also counts with the memory of a decoded handle, which bounds the number of tiny parts.
	const partOverhead = 256
	for rest := (io.LimitedReader{R: r, N: maxFrames * int64(limit)}); ; rest.N -= partOverhead {
		m, err := readMessage(&rest)
		switch {
		case err != nil && rest.N <= 0:
			return Message{}, fmt.Errorf("%w: its parts exceed %d bytes", ErrMessage, maxFrames*int64(limit))
		case err != nil:
			return Message{}, err
		case m.State != nil:
			states = append(states, *m.State)
		case states == nil:
			return m, nil
		case m.Deploy == nil || len(m.Deploy.States) > 0:
			return Message{}, fmt.Errorf("%w: the parts of a deployment lack their end", ErrMessage)
		default:
			m.Deploy.States = states
			return m, nil
		}
	}
}
