//go:build integration

package compat

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// releasedCommit is the commit whose interface must be kept.
const releasedCommit = "3763dbf"

// releasedVersion is the version that the released binary reports in these tests.
const releasedVersion = "released-" + releasedCommit

// scratch is the directory for the binaries that all tests share.
var scratch string

func TestMain(m *testing.M) {
	var err error
	if scratch, err = os.MkdirTemp("", "weir-compat-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(scratch)
	m.Run()
}

// tree is one version of the source code together with its binary.
type tree struct {
	dir string
	// replaced maps files of dir to the files that the Go tool reads in their place.
	replaced map[string]string
	weir     string
}

var currentTree = sync.OnceValues(func() (*tree, error) {
	dir, err := filepath.Abs("../..")
	if err != nil {
		return nil, err
	}
	t := &tree{dir: dir}
	return t, t.build("current")
})

var releasedTree = sync.OnceValues(func() (*tree, error) {
	// The build cache of Go only helps if the source has the same path in every run.
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = scratch
	}
	t := &tree{dir: filepath.Join(cache, "weir", releasedVersion)}
	if err := extract("../..", t.dir); err != nil {
		return nil, err
	}
	return t, t.build(releasedVersion)
})

// trees returns the released version and the working tree.
func trees(t *testing.T) (released, current *tree) {
	t.Helper()
	released, err := releasedTree()
	must(t, err)
	current, err = currentTree()
	must(t, err)
	return released, current
}

// extract writes the source of the released commit into dir, unless an earlier run has done so.
func extract(repository, dir string) error {
	if _, err := output(repository, "git", "cat-file", "-e", releasedCommit+"^{commit}"); err != nil {
		return fmt.Errorf("the compatibility tests need commit %s, which this checkout does not have; in a "+
			"shallow clone run git fetch --unshallow: %w", releasedCommit, err)
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o700); err != nil {
		return err
	}
	partial, err := os.MkdirTemp(filepath.Dir(dir), "partial-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(partial)
	archive := filepath.Join(scratch, "released.tar")
	if _, err := output(repository, "git", "archive", "--output", archive, releasedCommit); err != nil {
		return err
	}
	if _, err := output(partial, "tar", "-xf", archive); err != nil {
		return err
	}
	if err := os.Rename(partial, dir); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

func (t *tree) build(version string) error {
	overlay, err := writeOverlay(t.replaced)
	if err != nil {
		return err
	}
	t.weir = filepath.Join(scratch, "weir-"+version)
	_, err = output(t.dir, "go", "build", "-buildvcs=false", "-overlay", overlay,
		"-ldflags", "-s -w -X main.version="+version, "-o", t.weir, "./cmd/sidecar")
	return err
}

// writeOverlay returns the path of a new file for the -overlay flag of the Go tool.
func writeOverlay(replaced map[string]string) (string, error) {
	f, err := os.CreateTemp(scratch, "overlay-*.json")
	if err != nil {
		return "", err
	}
	defer f.Close()
	return f.Name(), json.NewEncoder(f).Encode(map[string]any{"Replace": replaced})
}

// run runs a weir command that must succeed and returns its standard output.
func (t *tree) run(test *testing.T, args ...string) []byte {
	test.Helper()
	out, err := output("", t.weir, args...)
	must(test, err)
	return out
}

// commandTimeout bounds a command. It allows for a build with an empty cache.
const commandTimeout = 10 * time.Minute

// output runs a program in dir. It returns the standard output even if the program fails.
func output(dir, program string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", filepath.Base(program), strings.Join(args, " "), err, &stderr)
	}
	return out, err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return string(content)
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(content), 0o600))
}

func TestMissingHistoryIsExplained(t *testing.T) {
	repository := t.TempDir()
	_, err := output(repository, "git", "init")
	must(t, err)
	if err := extract(repository, t.TempDir()); err == nil || !strings.Contains(err.Error(), "git fetch --unshallow") {
		t.Errorf("got %v, want advice to fetch the history", err)
	}
}
