package raftcoord

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
)

// maxMessage bounds a message between servers that is not Raft's own, in bytes.
const maxMessage = 64 << 10

// writeMessage writes value as length-prefixed JSON.
func writeMessage(w io.Writer, value any) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	if len(body) > maxMessage {
		return fmt.Errorf("%w: a message of %d bytes, at most %d", errInvalid, len(body), maxMessage)
	}
	//nolint:gosec // bounded above
	_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	return err
}

// readMessage reads one value and not a byte more.
func readMessage(r io.Reader, value any) error {
	var header [4]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(header[:])
	if size > maxMessage {
		return fmt.Errorf("%w: a message of %d bytes, at most %d", errInvalid, size, maxMessage)
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(r, body); err != nil {
		return err
	}
	return strict(body, maxMessage, value)
}
