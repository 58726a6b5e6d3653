//go:build deploy && linux

package release

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/weirstream/weir/app/version"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/real/internal/packaging"
	"github.com/weirstream/weir/tests/tools"
)

// imageUser is the user of the image. A test that runs as root also uses it for the deb.
const imageUser = 65532

var demo = []string{"demo", "--duration", "3s", "--kill-every", "1500ms", "--rate", "200"}

func TestDist(t *testing.T) {
	t.Parallel()
	built := packaging.Build(t, runtime.GOARCH)
	for name, test := range map[string]func(*testing.T, string){
		"archive": testArchive, "checksums": testChecksums, "sbom": testSBOM, "deb": testDeb, "image": testImage,
		"installation": testInstallation,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, built)
		})
	}
}

// TestConfiguration finds deprecated options. goreleaser checks only in a repository with a remote.
func TestConfiguration(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	run(t, "git", "-C", dir, "init", "--quiet")
	run(t, "git", "-C", dir, "remote", "add", "origin", "https://github.com/weirstream/weir")
	run(t, "env", "--chdir", dir, tools.Path(t, "goreleaser"), "check", testrun.File(".goreleaser.yaml"))
}

func testArchive(t *testing.T, built string) {
	dir := t.TempDir()
	run(t, "tar", "-xf", only(t, built, "weir_"+version.Number+"_linux_*.tar.gz"), "-C", dir)
	only(t, dir, "LICENSE")
	want := "weir " + version.Number + "+" + packaging.Commit[:7] + " (commit " + packaging.Commit
	if got := run(t, filepath.Join(dir, "weir"), "version"); !strings.HasPrefix(got, want) {
		t.Errorf("weir version prints %q, expected %q", got, want)
	}
}

func testChecksums(t *testing.T, built string) {
	sums := string(read(t, filepath.Join(built, "checksums.txt")))
	for _, pattern := range []string{"*.tar.gz", "*.deb", "*.sbom.json"} {
		file := only(t, built, pattern)
		if line := fmt.Sprintf("%x  %s\n", sha256.Sum256(read(t, file)), filepath.Base(file)); !strings.Contains(sums, line) {
			t.Errorf("checksums.txt lacks %q:\n%s", line, sums)
		}
	}
}

func testSBOM(t *testing.T, built string) {
	type entry struct{ Name string }
	var sbom struct{ Packages []entry }
	must(t, json.Unmarshal(read(t, only(t, built, "*.sbom.json")), &sbom))
	for module, want := range map[string]bool{
		"stdlib": true, "github.com/IBM/sarama": true, "github.com/compose-spec/compose-go/v2": false,
	} {
		if got := slices.Contains(sbom.Packages, entry{module}); got != want {
			t.Errorf("%s is listed: %v, expected %v", module, got, want)
		}
	}
}

// publicDir returns a directory outside the checkout that other users can read.
func publicDir(t *testing.T) string {
	dir := t.TempDir()
	must(t, os.Chmod(filepath.Dir(dir), 0o755))
	must(t, os.Chmod(dir, 0o755))
	return dir
}

// runDemo runs the demo of a binary with an empty environment, as a user other than root.
func runDemo(t *testing.T, binary string) {
	cmd := exec.CommandContext(t.Context(), binary, demo...)
	cmd.Dir, cmd.Env = "/", []string{}
	if os.Geteuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: imageUser, Gid: imageUser}}
	}
	judgeDemo(t, output(t, cmd))
}

func judgeDemo(t *testing.T, out string) {
	t.Helper()
	_, verdict, found := strings.Cut(out, "\nexactly once: ")
	if !found {
		t.Fatalf("the demo has printed no verdict:\n%s", out)
	}
	verdict, _, _ = strings.Cut(verdict, "\n")
	t.Log("exactly once:", verdict)
}

func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	return output(t, exec.CommandContext(t.Context(), program, args...))
}

func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// only returns the one file in dir that matches a pattern.
func only(t *testing.T, dir, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(files) != 1 {
		t.Fatalf("%s matches %v, expected one file: %v", pattern, files, err)
	}
	return files[0]
}

func read(t *testing.T, file string) []byte {
	t.Helper()
	content, err := os.ReadFile(file)
	must(t, err)
	return content
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
