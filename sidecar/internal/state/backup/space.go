package backup

import (
	"fmt"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/statestore"
)

// checkSpace fails if an export of m is likely to fill the file system of dir, which would stop the
// job. An export holds the files of one operator and its own output there. Twice the size of the
// largest operator covers both, except that compressed deltas grow to about four times their size.
func checkSpace(dir string, m *checkpoint.Manifest) error {
	var need uint64
	sizes := map[string]uint64{}
	for _, h := range m.States {
		sizes[h.Operator] += uint64(2*statestore.FileBytes(h) + 3*statestore.DeltaBytes(h))
		need = max(need, sizes[h.Operator])
	}
	if free, _, known := osprocess.DiskSpace(dir); known && uint64(free) < need {
		return fmt.Errorf("state.dir %s has %s free, and a savepoint may need %s there; enlarge the volume", dir,
			humanize.IBytes(uint64(free)), humanize.IBytes(need))
	}
	return nil
}
