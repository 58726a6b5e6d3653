package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/weirstream/weir/config"
)

// This file deals with a user who may not write to /var/lib/weir, where the state is by
// default, and the checkpoints of some jobs.

// userDir is what messages suggest in place of the default directories, as a shell reads it.
const userDir = "$HOME/.local/state/weir"

// defaultOf returns the default of an existing configuration key.
func defaultOf(path string) string {
	keys := config.Keys()
	return keys[slices.IndexFunc(keys, func(k config.Key) bool { return k.Path == path })].Default
}

// useHomeForState moves the default state.dir to the user's home if the user cannot create it. No
// data depends on that directory: it holds only a working copy of the state, which can be restored
// from the checkpoint store.
func useHomeForState(c *config.Config, canCreate func(dir string) bool) {
	if c.Origin("state.dir").Layer != "default" || canCreate(c.State.Dir) {
		return
	}
	dir := os.ExpandEnv(userDir + "/state")
	if !filepath.IsAbs(os.Getenv("HOME")) || !canCreate(dir) {
		return
	}

	// The default cluster.dir of an ephemeral instance is inside state.dir, and moves with it.
	if below, ok := strings.CutPrefix(c.Cluster.Dir, c.State.Dir+"/"); ok && c.Cluster.Ephemeral {
		c.Cluster.Dir = filepath.Join(dir, below)
	}
	c.State.Dir = dir
}

// explainDefaultDirs replaces the error of a job that could not create its default directories by
// one line with all settings to change. It returns other errors unchanged.
//
// Unlike state.dir, the default checkpoint.store is never moved to the home directory
// automatically. A container would lose the checkpoints there, and a job cannot continue without
// them.
func explainDefaultDirs(err error, c *config.Config, canCreate func(dir string) bool) error {
	state := defaultOf("state.dir")
	systemDir := filepath.Dir(state) // also holds config.DefaultStoreDir
	failed, ok := errors.AsType[*fs.PathError](err)
	// Only a mkdir in systemDir counts, and only if it lacked permission or met a read-only file
	// system.
	if !ok || failed.Op != "mkdir" || !strings.HasPrefix(failed.Path+"/", systemDir+"/") ||
		!errors.Is(failed, fs.ErrPermission) && !errors.Is(failed, syscall.EROFS) {
		return err
	}
	var keys, variables []string
	if c.State.Dir == state && !canCreate(state) {
		keys, variables = append(keys, "state.dir"), append(variables, `WEIR__STATE__DIR="`+userDir+`/state"`)
	}
	if c.Checkpoint.Store == "file://"+config.DefaultStoreDir && !canCreate(config.DefaultStoreDir) {
		keys = append(keys, "checkpoint.store")
		variables = append(variables, `WEIR__CHECKPOINT__STORE="file://`+userDir+`/checkpoints"`)
	}
	if len(keys) == 0 {
		return err
	}
	return fmt.Errorf("%s: %w; in a container, mount a persistent volume there; "+
		"for a new job on your own machine: export %s",
		strings.Join(keys, " and "), failed, strings.Join(variables, " "))
}

// canCreate reports whether this user may write to the absolute path dir, or may create it.
func canCreate(dir string) bool {
	err := unix.Access(dir, unix.W_OK|unix.X_OK)
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return canCreate(parent)
	}
	return err == nil
}
