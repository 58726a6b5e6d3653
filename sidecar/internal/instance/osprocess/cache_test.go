package osprocess

import (
	"testing"
	"testing/fstest"

	"github.com/weirstream/weir/config"
)

func TestStateCache(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	parse := func(text string) *config.Config {
		c, err := config.Parse("p.yaml", []byte(pipeline+text), nil)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	large, left := host{total: 64 * gib, available: 60 * gib}, parse("").CacheWithin(gib)
	shared := host{total: 64 * gib, available: 60 * gib, inherited: true}
	for _, c := range []struct {
		name, text  string
		host        host
		limit, want config.Size
	}{
		{"an idle machine", "", host{total: 8 * gib, available: 7 * gib}, 0, gib},
		{"a machine with a large service", "", host{total: 8 * gib, available: 2 * gib}, 0, 512 * mib},
		{"a full machine", "", host{total: 8 * gib, available: 10 * mib}, 0, 256 * mib},
		{"a tiny machine", "", host{total: 512 * mib, available: 400 * mib}, 0, 128 * mib},
		{"a large machine", "", large, 0, 2 * gib},
		{"no limit in any cgroup", "", shared, 0, 2 * gib},
		{"an unknown machine", "", host{}, 0, 256 * mib},
		{"a pod without a visible limit", "", host{total: 64 * gib, available: 60 * gib, pod: true}, 0, 256 * mib},
		{"the limit of a container", "", large, gib, left},
		{"the limit of a parent cgroup", "", shared, gib, left / 2},
		{"a parent cgroup with most of the machine", "", shared, 56 * gib, 2 * gib},
		{"a parent cgroup that leaves no room", "", shared, mib, parse("").CacheWithin(mib)},
		{"memory.limit", "memory: {limit: 1GiB}\n", shared, gib, left},
		{"state.cache at its nominal default", "state: {cache: 256MiB}\n", large, 0, 256 * mib},
		{"state.cache in a parent cgroup", "state: {cache: 77MiB}\n", shared, gib, 77 * mib},
	} {
		if got := c.host.stateCache(parse(c.text), c.limit); got != c.want {
			t.Errorf("%s: the cache is %s, want %s", c.name, got, c.want)
		}
	}
}

func TestReadHost(t *testing.T) {
	unset := func(string) string { return "" }
	if got := readHost(fstest.MapFS{}, unset, 0); got != (host{}) {
		t.Errorf("without files: %+v", got)
	}
	for limit, inherited := range map[string]bool{"max\n": true, "1073741824\n": false} {
		root := fstest.MapFS{
			"proc/meminfo": {
				Data: []byte("MemTotal:    2048 kB\nMemFree:  1 kB\nMemAvailable:   1024 kB\n"),
			},
			"proc/self/mountinfo":               {Data: []byte("9 1 0:9 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n")},
			"proc/self/cgroup":                  {Data: []byte("1:cpu:/\n0::/pod/weir\n")},
			"sys/fs/cgroup/pod/weir/memory.max": {Data: []byte(limit)},
		}
		want := host{total: 2 << 20, available: 1 << 20, pod: true, inherited: inherited}
		if got := readHost(root, func(string) string { return "set" }, 1<<30); got != want {
			t.Errorf("with memory.max %q: %+v, want %+v", limit, got, want)
		}
	}
}

func FuzzIsOwnLimit(f *testing.F) {
	f.Add("0::/a\n", "9 1 0:9 / /cg rw - cgroup2 cgroup2 rw\n")
	f.Add("4:memory:/x/a\n", "9 1 0:9 /x /cg rw shared:1 - cgroup cgroup rw,memory\n")
	f.Add("0", " - ")
	f.Fuzz(func(t *testing.T, cgroups, mounts string) {
		root := fstest.MapFS{
			"proc/self/cgroup": {Data: []byte(cgroups)}, "proc/self/mountinfo": {Data: []byte(mounts)},
			"cg/a/memory.max": {Data: []byte("4096\n")}, "cg/a/memory.limit_in_bytes": {Data: []byte("4096\n")},
		}
		if isOwnLimit(root, 8192) {
			t.Error("a limit that no file has counts as the cgroup's own")
		}
	})
}

func FuzzKibibytes(f *testing.F) {
	for _, text := range []string{"", "1 kB", "-1 kB", "9223372036854775807 kB", "562949953421311 kB"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if size := kibibytes(text); size < 0 || size%1024 != 0 {
			t.Errorf("%q is %d bytes", text, size)
		}
	})
}
