package osprocess

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/weirstream/weir/config"
)

// cgroupLimit returns the lowest memory limit of the process's cgroup and of the parents that it can
// see. Zero means no limit.
func cgroupLimit() config.Size {
	most, err := memlimit.FromCgroup()
	// A value of 1 PiB or more stands for no limit.
	if err != nil || most >= 1<<50 {
		return 0
	}
	return config.Size(most) //nolint:gosec // bounded above
}

// isOwnLimit reports whether limit is set on the process's own cgroup, as opposed to a parent.
func isOwnLimit(root fs.FS, limit config.Size) bool {
	own := memoryCgroupOf(root)
	mounts, _ := fs.ReadFile(root, "proc/self/mountinfo") // an unreadable file lists no mount
	for mount := range strings.Lines(string(mounts)) {
		file, ok := own.limitFile(mount)
		if ok && lineAfter(root, file, "") == strconv.FormatInt(int64(limit), 10) {
			return true
		}
	}
	return false
}

// memoryCgroup is the cgroup that accounts for the memory of the process.
type memoryCgroup struct {
	path string
	v1   bool
}

// memoryCgroupOf reads the process's cgroup from /proc/self/cgroup, whose lines have the form
// ID:CONTROLLERS:PATH. The ID 0 marks cgroup v2. The function prefers cgroup v1, because a hybrid
// system lists a v2 cgroup without controllers too.
func memoryCgroupOf(root fs.FS) (own memoryCgroup) {
	content, _ := fs.ReadFile(root, "proc/self/cgroup") // an unreadable file lists no cgroup
	for line := range strings.Lines(string(content)) {
		id, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ":")
		controllers, cgroup, _ := strings.Cut(rest, ":")
		if listsMemory(controllers) {
			return memoryCgroup{path: cgroup, v1: true}
		}
		if id == "0" {
			own.path = cgroup
		}
	}
	return own
}

// limitFile returns the file with the cgroup's limit below the mount that a line of mountinfo
// describes. It returns false if that mount does not show the cgroup. In such a line, the fourth
// field is the cgroup at the top of the mount, and the fifth is the mount point. The type of the
// file system, its source and its options follow the dash.
func (c memoryCgroup) limitFile(line string) (string, bool) {
	before, after, _ := strings.Cut(strings.TrimSpace(line), " - ")
	mount, system := strings.Split(before, " "), strings.Split(after, " ")
	if len(mount) < 5 || len(system) < 3 {
		return "", false
	}
	name, matches := "memory.max", system[0] == "cgroup2"
	if c.v1 {
		name, matches = "memory.limit_in_bytes", system[0] == "cgroup" && listsMemory(system[2])
	}

	// Without a cgroup namespace, a container's mount begins at the container's cgroup. The paths
	// in mountinfo have octal escapes for white space and backslashes.
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace
	top, mountPoint := unescape(mount[3]), unescape(mount[4])
	below, shown := strings.CutPrefix(c.path+"/", strings.TrimSuffix(top, "/")+"/")
	return path.Join(".", mountPoint, below, name), matches && shown
}

func listsMemory(list string) bool { return slices.Contains(strings.Split(list, ","), "memory") }
