package retire

import (
	"context"
	"os"
	"path/filepath"
	"syscall"

	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
)

// addDirectories adds the job's directories on this machine.
func (p *Plan) addDirectories() {
	s := p.settings
	if dir, _ := statedir.Find(s); dir != "" {
		p.addDirectory("state directory", dir, "", func() error { return statedir.Remove(s) })
	}
	if s.Cluster == nil {
		return
	}

	if _, err := os.Stat(s.Cluster.Dir); err == nil {
		// Only the directory that Weir chooses for an ephemeral instance is certain to hold nothing
		// else.
		kept := "it may have other files; empty it by hand"
		if s.Cluster.Dir == filepath.Join(s.State.Dir, ".raft", s.Job) {
			kept = ""
		}
		p.addDirectory("cluster directory", s.Cluster.Dir, kept, func() error { return os.RemoveAll(s.Cluster.Dir) })
	}
}

// writable is W_OK of access(2).
const writable = 2

func (p *Plan) addDirectory(kind, dir, kept string, remove func() error) {
	p.Items = append(p.Items, Item{
		Kind: kind, Name: dir, Kept: kept,
		check:  func(context.Context) error { return syscall.Access(dir, writable) },
		remove: func(context.Context) error { return remove() },
	})
}
