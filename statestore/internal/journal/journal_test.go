package journal

import (
	"context"
	"slices"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// The first file has only the tail of one store, which then begins a new tail.
func TestAFileWithoutExtentsCausesNoRewrite(t *testing.T) {
	const large, medium, small = 1 << 20, 100 << 10, 5 << 10
	var written []int
	j := New(1, func(_ context.Context, name string, content []byte) (record.Blob, error) {
		written = append(written, len(content))
		return record.Blob{Name: name, Size: int64(len(content))}, nil
	})
	report := func(subtask, omitted, added int) record.StateHandle {
		return record.StateHandle{
			Backend: layout.BackendPebble, Format: layout.FormatJournaled, Subtask: subtask,
			Omitted: omitted, Inline: make([]byte, added),
		}
	}

	for i, reported := range [][]record.StateHandle{
		{report(0, 0, large), report(1, 0, 0)},
		{report(0, large, 0), report(1, 0, medium)},
		{report(0, 0, 0), report(1, medium, small)},
	} {
		if _, err := j.Append(t.Context(), record.CheckpointID(i+1), reported); err != nil {
			t.Fatal(err)
		}
	}
	if want := []int{large, medium, small}; !slices.Equal(written, want) || len(j.files) != 2 {
		t.Errorf("the journal has written %v bytes and keeps %d files, want %v and 2", written, len(j.files), want)
	}
}
