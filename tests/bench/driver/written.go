//go:build bench

package driver

import (
	"io/fs"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A meter returns the bytes that a checkpoint store has received so far. It watches the store from
// outside, so it includes manifests and works for all systems. Call it several times for each
// checkpoint, because it misses what is written and deleted between its calls.
type meter func() int64

// fileVersion identifies the content of a file, whatever its name is.
type fileVersion struct {
	inode          uint64
	size, modified int64
}

// directoryMeter returns the meter of a checkpoint store in a directory. It counts a file once two
// calls in a row have found it unchanged, so that a file which is still being written does not
// count at each of its sizes.
func directoryMeter(dir string) meter {
	var total int64
	var sightings map[fileVersion]int
	return func() int64 {
		previous := sightings
		sightings = map[fileVersion]int{}
		visitFiles(dir, func(info fs.FileInfo) {
			v := fileVersion{info.Sys().(*syscall.Stat_t).Ino, info.Size(), info.ModTime().UnixNano()}
			sightings[v] = previous[v] + 1
		})
		for v, count := range sightings {
			if count == 2 {
				total += v.size
			}
		}
		return total
	}
}

// visitFiles visits the regular files below dir.
func visitFiles(dir string, visit func(fs.FileInfo)) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			if info, err := d.Info(); err == nil {
				visit(info)
			}
		}
		return nil // a file may be deleted meanwhile
	})
}

// topicMeter adds up the growth of each partition on the broker's disk.
func (r *Rig) topicMeter(t *testing.T, topic string) meter {
	client, err := kgo.NewClient(kgo.SeedBrokers(r.Broker()))
	must(t, err)
	t.Cleanup(client.Close)

	var total int64
	sizes := map[int32]int64{}
	return func() int64 {
		response, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(t.Context(), client)
		must(t, err)
		for _, dir := range response.Dirs {
			for _, stored := range dir.Topics {
				if stored.Topic != topic {
					continue
				}
				for _, p := range stored.Partitions {
					total += max(p.Size-sizes[p.Partition], 0) // the log cleaner shrinks it
					sizes[p.Partition] = p.Size
				}
			}
		}
		return total
	}
}
