//go:build deploy && linux

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/version"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/programs"
	"github.com/weirstream/weir/tests/real/internal/packaging"
)

// TestInstalledFromGit follows the first section of Installing, with a repository that has the files
// of the working tree. The repository and its clone are gone when the tutorial begins.
func TestInstalledFromGit(t *testing.T) {
	t.Parallel()
	repository, home, bin, goBin := checkout(t), t.TempDir(), t.TempDir(), t.TempDir()
	commit := commitAll(t, repository)

	p := readPage(t, "docs/start/installing.md")
	p.blocks = p.blocks[:2]
	p = p.replacing(t, "URL", "file://"+repository).replacing(t, "sudo ", "").replacing(t, "/usr/local/bin/", bin)
	// The variables of an outer make would name another commit. Go's default is to record the commit.
	const prelude = `unset MAKEFLAGS VERSION COMMIT; export GOFLAGS="$GOFLAGS -buildvcs=auto"`
	shell{dir: home, prelude: prelude, env: []string{"GOBIN=" + goBin}}.check(t, p)
	for _, dir := range []string{repository, home} {
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
	}

	wantVersion(t, bin, commit)
	wantVersion(t, goBin, commit)
	followTutorial(t, bin)
}

func TestInstalledFromDeb(t *testing.T) {
	t.Parallel()
	scratch := packaging.ScratchRoot(t)
	debs, err := filepath.Glob(filepath.Join(packaging.Build(t, runtime.GOARCH), "*.deb"))
	if err != nil || len(debs) != 1 {
		t.Fatalf("make dist has built %v, expected one deb: %v", debs, err)
	}
	packaging.Dpkg(t, scratch, "--install", debs[0])

	bin := filepath.Join(scratch, "usr/bin")
	wantVersion(t, bin, packaging.Commit)
	followTutorial(t, bin)
}

// commitAll makes dir a git repository without tags, and returns its only commit.
func commitAll(t *testing.T, dir string) string {
	git := func(args ...string) string {
		settings := []string{"-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"}
		cmd := exec.CommandContext(t.Context(), "git", append(settings, args...)...)
		cmd.Dir = dir
		return programs.Output(t, cmd)
	}
	// Without this hidden file, the binary of make would count as an uncommitted change.
	if err := copyFile(filepath.Join(root, ".gitignore"), filepath.Join(dir, ".gitignore")); err != nil {
		t.Fatal(err)
	}
	git("init", "--quiet")
	git("add", ".")
	git("commit", "--quiet", "--message", "weir")
	return strings.TrimSpace(git("rev-parse", "HEAD"))
}

// wantVersion checks what the weir in the directory bin says about itself.
func wantVersion(t *testing.T, bin, commit string) {
	t.Helper()
	got := programs.Output(t, exec.CommandContext(t.Context(), filepath.Join(bin, "weir"), "version"))
	if want := "weir " + version.Number + "+" + commit[:7] + " (commit " + commit; !strings.HasPrefix(got, want) {
		t.Errorf("weir version prints %q, expected %q", got, want)
	}
}

// followTutorial runs the tutorial in an empty directory, with the weir in the directory bin. It
// skips the commands that build Weir, as Installing tells the reader to.
func followTutorial(t *testing.T, bin string) {
	p := tutorial(t).onFreePort(t)
	for _, command := range []string{"make build", `export PATH="$PWD/bin:$PATH"`} {
		i := slices.Index(p.blocks[0].body, command)
		if i < 0 {
			t.Fatalf("the tutorial does not begin with %s", command)
		}
		p.blocks[0].body[i] = ""
	}

	env := []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "WEIR__HTTP__LISTEN=" + ports.Free(t)}
	shell{dir: t.TempDir(), env: env}.check(t, p)
}
