package layout

import (
	"path"
	"testing"
)

func TestBackdatedFilesPrecedeThoseOfLaterCheckpoints(t *testing.T) {
	older, newer := Backdated("2/00000009.layer"), Backdated("2/00000010-large.layer")
	if older >= newer || !IsIngested(older) || path.Dir(older) != "2" {
		t.Errorf("%s and %s have lost their order, their kind or their database", older, newer)
	}
	for _, file := range []string{older, newer, Backdated(DeltaFile(7)), Backdated(MergedFile(7))} {
		if n := CheckpointOf(file); n != 1 {
			t.Errorf("%s counts as a file of checkpoint %d", file, n)
		}
	}
	for _, file := range []string{"000012.sst", "00000003.values", "MANIFEST-000001"} {
		if got := Backdated(file); got != file {
			t.Errorf("%s is renamed to %s", file, got)
		}
	}
}
