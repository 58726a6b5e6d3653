package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

// ScratchRoot returns a file system with the user root, an empty package database, and the programs
// that the package's scripts and the tests call. It requires the right to chroot.
func ScratchRoot(t *testing.T) string {
	testrun.Require(t, "the right to chroot", exec.Command("chroot", "/", "true").Run())
	root := t.TempDir()
	must(t, os.Chmod(root, 0o755))
	for _, dir := range []string{"dev", "etc", "var/lib/dpkg/updates", "var/lib/dpkg/info"} {
		must(t, os.MkdirAll(filepath.Join(root, dir), 0o755))
	}
	for name, content := range map[string]string{
		"etc/passwd": "root:x:0:0::/:/bin/sh\n", "etc/group": "root:x:0:\n", "var/lib/dpkg/status": "",
	} {
		must(t, os.WriteFile(filepath.Join(root, name), []byte(content), 0o644))
	}

	// Each program is copied with its shared libraries, whose paths ldd prints.
	library := regexp.MustCompile(`/\S+`)
	for _, name := range []string{"/bin/sh", "getent", "groupadd", "useradd", "chown", "stat"} {
		program, err := exec.LookPath(name)
		must(t, err)
		libraries := library.FindAllString(run(t, "ldd", program), -1)
		run(t, "cp", append([]string{"--parents", "--dereference", "--target-directory", root, program}, libraries...)...)
	}
	return root
}

// Dpkg runs an action such as --install in a ScratchRoot. dpkg runs the package's scripts inside that
// root, so the machine's own users and packages do not change.
func Dpkg(t *testing.T, root, action, target string) {
	t.Helper()
	// The root has the programs of the package passwd, but no record of that package.
	run(t, "dpkg", "--root="+root, "--log="+root+"/dpkg.log", "--force-depends", action, target)
}
