package proc

import (
	"path/filepath"
	"slices"
	"strconv"
)

// UsedWithChildren returns the CPU seconds of a process and of its children, including those that
// have exited. It suits a server that forks for each session, as PostgreSQL does.
func UsedWithChildren(pid int) float64 {
	parent := strconv.Itoa(pid)
	for {
		before := statFields("/proc/" + parent)
		if before == nil {
			return 0
		}
		seconds := sum(before[ownTimes : reapedTimes+2])
		dirs, _ := filepath.Glob("/proc/[0-9]*") // the pattern is well formed
		for _, dir := range dirs {
			if f := statFields(dir); f != nil && f[parentID] == parent {
				seconds += sum(f[ownTimes : reapedTimes+2])
			}
		}

		// A child that the parent has reaped during the scan may be in neither sum.
		after := statFields("/proc/" + parent)
		if after == nil || slices.Equal(before[reapedTimes:reapedTimes+2], after[reapedTimes:reapedTimes+2]) {
			return seconds
		}
	}
}
