package backup

import (
	"fmt"
	"syscall"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/checkpoint"
)

// checkSpace fails if an export of m is likely to fill the file system of dir, which would stop the
// job. An export holds the files of one operator and its own output there. Twice the size of the
// largest operator covers both.
func checkSpace(dir string, m *checkpoint.Manifest) error {
	var need uint64
	sizes := map[string]uint64{}
	for _, h := range m.States {
		for _, b := range h.Blobs {
			sizes[h.Operator] += uint64(b.Size)
		}
		need = max(need, 2*sizes[h.Operator])
	}
	if free, known := freeSpace(dir); known && free < need {
		return fmt.Errorf("state.dir %s has %s free, and a savepoint may need %s there; enlarge the volume", dir,
			humanize.IBytes(free), humanize.IBytes(need))
	}
	return nil
}

func freeSpace(dir string) (bytes uint64, known bool) {
	var fs syscall.Statfs_t
	err := syscall.Statfs(dir, &fs)
	return fs.Bavail * uint64(fs.Bsize), err == nil && fs.Blocks > 0
}
