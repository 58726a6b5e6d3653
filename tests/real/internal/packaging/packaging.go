// Package packaging runs make dist for a test, and installs the deb in a scratch root.
package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/programs"
)

// Commit is the commit that the packages of Build report.
const Commit = "0123456789abcdef0123456789abcdef01234567"

// Build runs make dist for one architecture, and returns the directory of the results.
//
// It uses a copy of .goreleaser.yaml that builds only that target, into a temporary directory.
func Build(t *testing.T, arch string) string {
	text, err := os.ReadFile(testrun.File(".goreleaser.yaml"))
	must(t, err)
	var config map[string]any
	must(t, yaml.Unmarshal(text, &config))

	dir, file := filepath.Join(t.TempDir(), "dist"), filepath.Join(t.TempDir(), "goreleaser.yaml")
	config["dist"] = dir
	for _, b := range config["builds"].([]any) {
		b.(map[string]any)["targets"] = []string{runtime.GOOS + "_" + arch}
	}
	text, err = yaml.Marshal(config)
	must(t, err)
	must(t, os.WriteFile(file, text, 0o600))

	run(t, "make", "-C", testrun.File("."), "dist", "DIST="+dir, "GORELEASER=--config "+file, "VERSION=", "COMMIT="+Commit)
	return dir
}

func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	return programs.Output(t, exec.CommandContext(t.Context(), program, args...))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
