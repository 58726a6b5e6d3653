//go:build deploy && linux

package release

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/tests/real/internal/packaging"
)

// testInstallation installs, reinstalls and purges the deb in a scratch root.
func testInstallation(t *testing.T, built string) {
	deb, root := only(t, built, "*.deb"), packaging.ScratchRoot(t)
	expectOwners := func(want string) {
		t.Helper()
		if got := run(t, "chroot", root, "stat", "--format=%U:%G %a", "/etc/weir", "/var/lib/weir"); got != want {
			t.Errorf("/etc/weir and /var/lib/weir have the owners and modes %q, expected %q", got, want)
		}
	}

	packaging.Dpkg(t, root, "--install", deb)
	expectOwners("root:weir 750\nweir:weir 750\n")
	run(t, "chroot", "--userspec=weir:weir", root, "/usr/bin/weir", "init", "/var/lib/weir/job.sql")

	run(t, "chroot", root, "chown", "weir", "/etc/weir")
	packaging.Dpkg(t, root, "--install", deb)
	expectOwners("weir:weir 750\nweir:weir 750\n")

	packaging.Dpkg(t, root, "--purge", "weir")
	only(t, root, "var/lib/weir/job.sql")
	if _, err := os.Stat(filepath.Join(root, "usr/bin/weir")); err == nil {
		t.Error("the purge has left the binary")
	}
}
