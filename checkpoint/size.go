package checkpoint

import (
	"encoding/base64"
	"errors"
	"fmt"
)

// maxManifest bounds a manifest in bytes, for writing and for reading. The limit is high because,
// with state.backend: memory, the manifest contains the state itself.
const maxManifest = 1 << 30

// ErrTooLarge means that a manifest was not written, because no job could restore it.
var ErrTooLarge = errors.New("the manifest is too large to be restored")

// inlineBytes returns the size that the inline snapshots have in the encoded manifest.
func (m *Manifest) inlineBytes() (size int64) {
	for i := range m.States {
		size += int64(base64.StdEncoding.EncodedLen(len(m.States[i].Inline)))
	}
	return size
}

// checkSize returns ErrTooLarge with the fix if m, which takes at least size bytes, exceeds limit.
func (m *Manifest) checkSize(size, limit int64) error {
	if size <= limit {
		return nil
	}
	fix := "it lists the state files of all subtasks, so lower parallelism or the number of instances"
	if m.inlineBytes() > size/2 {
		fix = "it contains the state, so set state.backend to pebble and restart the job"
	}
	return fmt.Errorf("%w: it has at least %d bytes, and the limit is %d; %s", ErrTooLarge, size, limit, fix)
}
