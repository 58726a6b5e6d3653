// Package history builds releases from the git history, and keeps them in the user's cache.
package history

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/internal/filelock"
)

// MainPackage is the command in every release.
const MainPackage = "./cmd/sidecar"

// Version returns the version that the binary of a commit reports.
func Version(commit string) string { return "released-" + commit }

// Source returns the directory into which Build extracts a commit.
func Source(commit string) string {
	// The build cache of Go only helps if the source has the same path in every run.
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	return filepath.Join(cache, "weir", Version(commit))
}

// Build returns the path of the binary of a commit.
func Build(commit string) (string, error) {
	if err := Extract(testrun.File("."), commit, Source(commit)); err != nil {
		return "", err
	}
	return LinkOnce(commit, nil, func(binary string) error {
		return run(Source(commit), "go", "build", "-buildvcs=false",
			"-ldflags", "-s -w -X main.version="+Version(commit), "-o", binary, MainPackage)
	})
}

// LinkOnce returns the path of a binary made of a commit and the source code in added. It calls
// link to write the binary, unless an earlier run has done so.
func LinkOnce(commit string, added []byte, link func(binary string) error) (string, error) {
	name := fmt.Sprintf("weir-%s-%.4x", Version(commit), sha256.Sum256(added))
	binary := filepath.Join(filepath.Dir(Source(commit)), "released-binaries", name)
	// Parallel tests need the same release, and each would otherwise compile all of it.
	lock, err := filelock.Wait(binary + ".lock")
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if _, err := os.Stat(binary); !errors.Is(err, fs.ErrNotExist) {
		return binary, err
	}

	partial := binary + ".partial"
	if err := link(partial); err != nil {
		return "", err
	}
	return binary, os.Rename(partial, binary)
}

// Extract writes the source of a commit into dir, unless an earlier run has done so.
func Extract(repository, commit, dir string) error {
	if err := run(repository, "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		return fmt.Errorf("the compatibility tests need commit %s, which this checkout does not have; in a "+
			"shallow clone run git fetch --unshallow: %w", commit, err)
	}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o700); err != nil {
		return err
	}
	partial, err := os.MkdirTemp(filepath.Dir(dir), "partial-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(partial)

	archive := filepath.Join(partial, "source.tar")
	if err := run(repository, "git", "archive", "--prefix=source/", "--output", archive, commit); err != nil {
		return err
	}
	if err := run(partial, "tar", "-xf", archive); err != nil {
		return err
	}
	// If dir exists by now, a parallel test has extracted the same commit.
	if err := os.Rename(filepath.Join(partial, "source"), dir); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

func run(dir, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}
