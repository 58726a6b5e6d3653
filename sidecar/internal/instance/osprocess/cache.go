package osprocess

import (
	"io/fs"
	"os"
	"strconv"
	"strings"

	"github.com/weirstream/weir/config"
)

// Without a memory limit the instance shares the machine with other processes. The cache then gets
// the machine's memory divided by totalShare, or the available memory divided by availableShare if
// that is less. The instance may take about twice its cache.
const totalShare, availableShare = 8, 4

// maxMachineCache bounds a cache that is sized from the machine's memory. A larger cache makes a
// restore slower, because it may have to replay changes of up to half the cache's size, one entry
// at a time (statestore.Options.DeltaBytes).
const maxMachineCache = 2 << 30

// host describes the memory around the process.
type host struct {
	// total and available are the memory of the machine. Both are 0 if they are unknown.
	total, available config.Size
	// pod is true in Kubernetes, where a container cannot see a limit that is set for its whole pod.
	pod bool
	// inherited is true if the memory limit belongs to a parent cgroup, and so covers other processes too.
	inherited bool
}

// StateCache returns state.cache if it is set, and otherwise a size that fits the memory at hand.
// limit is the result of MemoryLimit. The size is an upper bound: the cache takes memory only as
// the state grows.
func StateCache(c *config.Config, limit config.Size) config.Size {
	return readHost(os.DirFS("/"), os.Getenv, cgroupLimit()).stateCache(c, limit)
}

// stateCache implements StateCache. It keeps the result of Config.CacheWithin if the user has set
// the cache or the limit, if the process's own cgroup has a limit, if a pod may have a hidden
// limit, or if the machine's memory is unknown. Under the limit of a parent cgroup it takes less.
// Without any limit it takes a share of the machine.
func (h host) stateCache(c *config.Config, limit config.Size) config.Size {
	cache := c.CacheWithin(limit)
	switch {
	case c.Origin("state.cache").Layer != "default", c.Memory.Limit > 0:
		return cache
	case limit > 0 && h.inherited:
		// A parent's limit is shared with other processes. It may be nearly the whole machine, as
		// for the cgroup that contains all pods of a node, so the result for no limit is a bound
		// too.
		least := c.CacheWithin(1) // what the job needs under any limit
		return max(least, min(cache/2, h.stateCache(c, 0)))
	case limit > 0, h.pod, h.total == 0:
		return cache
	}
	// Available memory may be low for a moment only. So only a small total, and never a small
	// available memory, brings the result below the default of state.cache.
	least := min(cache, h.total/availableShare)
	return max(least, min(h.total/totalShare, h.available/availableShare, maxMachineCache))
}

// readHost reads Linux's files below root. A file that is missing leaves its fields zero. limit is
// the result of cgroupLimit.
func readHost(root fs.FS, getenv func(string) string, limit config.Size) host {
	h := host{pod: getenv("KUBERNETES_SERVICE_HOST") != ""}
	h.total = kibibytes(lineAfter(root, "proc/meminfo", "MemTotal:"))
	h.available = kibibytes(lineAfter(root, "proc/meminfo", "MemAvailable:"))
	h.inherited = limit > 0 && !isOwnLimit(root, limit)
	return h
}

// lineAfter returns the rest of the first line of a file that starts with prefix, or "".
func lineAfter(root fs.FS, file, prefix string) string {
	content, _ := fs.ReadFile(root, file) // an unreadable file has no such line
	for line := range strings.Lines(string(content)) {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			return strings.TrimSpace(rest)
		}
	}
	return ""
}

// kibibytes parses a value of /proc/meminfo, such as "1024 kB". It returns 0 for any other text.
func kibibytes(text string) config.Size {
	// A number of 50 bits cannot overflow in the conversion to bytes.
	n, err := strconv.ParseInt(strings.TrimSuffix(text, " kB"), 10, 50)
	if err != nil || n < 0 {
		return 0
	}
	return config.Size(n) << 10
}
