//go:build bench

package driver

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/history"
	"github.com/weirstream/weir/tests/programs"
)

// Binary is one version of the weir command.
type Binary struct {
	// name is that of the system, without slashes.
	name string
	path string
	// source is the directory of the source code. For a ready-made binary such as
	// weir@/usr/bin/weir, it is the working tree.
	source string
	// profiles is the directory for CPU profiles, or empty.
	profiles string
}

// Path returns the file of the binary.
func (b *Binary) Path() string { return b.path }

// KindOf returns the name of a system without its commit or path, as in weir-sql@23b9540.
func KindOf(name string) string {
	kind, _, _ := strings.Cut(name, "@")
	return kind
}

// Profiling reports whether the runs of Weir write CPU profiles.
func Profiling() bool { return os.Getenv("BENCH_PERF") != "" }

// Build returns the binary of a system such as weir, weir@d4beb77 or weir@/usr/bin/weir. It compiles
// with the Go settings of the caller's environment. Package history caches the binaries of commits.
func Build(t *testing.T, system string) *Binary {
	b := &Binary{name: strings.ReplaceAll(system, "/", "_"), source: testrun.File(".")}
	b.path = filepath.Join(t.TempDir(), "weir")
	if Profiling() {
		dir, err := filepath.Abs(os.Getenv("BENCH_PERF"))
		must(t, err)
		b.profiles, b.path = dir, filepath.Join(dir, b.name, "weir")
	}

	_, version, _ := strings.Cut(system, "@")
	switch {
	case filepath.IsAbs(version):
		run(t, "install", "-D", version, b.path)
	case version != "":
		b.buildCommit(t, version)
	case Profiling():
		b.buildWithSymbols(t)
	default:
		b.path = programs.BuildWeir(t)
	}
	return b
}

// buildCommit builds a git revision from an extracted copy of its source, and points b at both.
func (b *Binary) buildCommit(t *testing.T, revision string) {
	// Package history caches by revision, and a branch can move. So resolve it to a commit hash.
	commit := strings.TrimSpace(string(run(t, "git", "-C", b.source, "rev-parse", "--short=7", revision+"^{commit}")))
	must(t, history.Extract(b.source, commit, history.Source(commit)))
	b.source = history.Source(commit)
	if Profiling() {
		b.buildWithSymbols(t)
		return
	}

	var err error
	b.path, err = history.Build(commit)
	must(t, err)
}

// buildWithSymbols writes a binary that perf report can read.
func (b *Binary) buildWithSymbols(t *testing.T) {
	run(t, "go", "-C", b.source, "build", "-ldflags=-w", "-o", b.path, history.MainPackage)
}
