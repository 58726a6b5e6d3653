//go:build deploy && linux

package release

import (
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/real/internal/packaging"
	"github.com/weirstream/weir/tests/tools"
)

// emulate has the kernel run arm64 programs with the emulator $0, because the demo starts its own
// binary again. Offset 18 of an ELF file has the architecture. The rule exists only in the
// namespace of unshare; a kernel before 6.7 refuses the mount there.
const emulate = `rules=/proc/sys/fs/binfmt_misc && mount -t binfmt_misc none $rules &&
printf %s ":arm64:M:18:\xb7\x00::$0:F" >$rules/register && exec "$@"`

// TestARM64 runs the demo of the arm64 archive under QEMU. It compiles all dependencies again.
func TestARM64(t *testing.T) {
	if runtime.GOARCH == "arm64" {
		t.Skip("TestDist covers this platform")
	}
	qemu := tools.Path(t, "qemu-aarch64-static")
	emulated := func(command ...string) *exec.Cmd {
		namespace := []string{"--user", "--map-root-user", "--mount", "sh", "-c", emulate, qemu}
		return exec.CommandContext(t.Context(), "unshare", append(namespace, command...)...)
	}
	testrun.Require(t, "binfmt_misc in a user namespace (Linux 6.7)", emulated("true").Run())

	dir := t.TempDir()
	run(t, "tar", "-xf", only(t, packaging.Build(t, "arm64"), "*_linux_arm64.tar.gz"), "-C", dir)
	weir := filepath.Join(dir, "weir")
	judgeDemo(t, output(t, emulated(weir, "demo", "--duration", "30s", "--kill-every", "10s", "--rate", "100")))
}
