package jobstatus

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize"
)

// Disk is the file system of a directory, as one instance sees it.
type Disk struct {
	Instance string `json:"instance"`
	// Setting is the key that names the directory, such as state.dir or checkpoint.store.
	Setting string `json:"setting"`
	Path    string `json:"path"`
	// FreeBytes is the space that is available to a process without privileges.
	FreeBytes int64 `json:"free_bytes"`
	SizeBytes int64 `json:"size_bytes"`
	// FullInSeconds is when the space runs out. It is absent unless the free space keeps shrinking.
	FullInSeconds float64 `json:"full_in_seconds,omitempty"`
	// Low is true if the disk is almost full, or will soon be.
	Low bool `json:"low"`
}

// DiskSpace describes the free space of a disk.
func DiskSpace(d Disk) string {
	text := fmt.Sprintf("%s of %s free",
		humanize.IBytes(uint64(max(0, d.FreeBytes))), humanize.IBytes(uint64(max(0, d.SizeBytes))))
	if d.Low && d.FullInSeconds > 0 {
		text += fmt.Sprintf(", which lasts %v at the current rate", rounded(d.FullInSeconds))
	}
	return text
}

// addDisks adds the disks of one instance, unless s has them. It does not write to the array behind
// s.Disks, which other copies of the status may share.
func (s *Status) addDisks(more []Disk) {
	if len(more) > 0 && !slices.ContainsFunc(s.Disks, func(d Disk) bool { return d.Instance == more[0].Instance }) {
		s.Disks = slices.Concat(s.Disks, more)
	}
}

func lowDisk(s *Status) *Diagnosis {
	for _, d := range s.Disks {
		if d.Low {
			return &Diagnosis{Level: Degraded, Advice: "Enlarge the volume, or give the largest state a TTL.",
				Text: fmt.Sprintf("The disk of %s at instance %s has only %s.", d.Setting, d.Instance, DiskSpace(d))}
		}
	}
	return nil
}
