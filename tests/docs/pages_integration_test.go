//go:build integration

package docs

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/tests/ports"
)

// dryRunTests turns "make test" into "make -n test". CI runs that target as a step of its own.
const dryRunTests = `make() { if [ "$*" = test ]; then command make -n test; else command make "$@"; fi; }`

// TestReadme is an integration test because a release build and the demo are slow.
func TestReadme(t *testing.T) {
	shell{dir: checkout(t), prelude: dryRunTests}.check(t, readPage(t, "README.md"))
}

// TestGettingStarted gives the tutorial a private broker directory and a free HTTP port, and lets
// it use the Kafka download of the other tests.
func TestGettingStarted(t *testing.T) {
	cache, err := filepath.Abs(cmp.Or(os.Getenv("WEIR_CACHE"), root+"/.cache"))
	if err != nil {
		t.Fatal(err)
	}
	env := []string{
		"WEIR_CACHE=" + cache, "WEIR_BROKER_DIR=" + filepath.Join(t.TempDir(), "broker"), "WEIR__HTTP__LISTEN=" + ports.Free(t),
	}
	guardBroker(t, env)
	shell{dir: checkout(t), env: env}.check(t, readPage(t, "docs/getting-started.md"))
}

// guardBroker removes the tutorial's broker when the test ends, even if the test process crashes.
func guardBroker(t *testing.T, env []string) {
	t.Helper()
	guard := exec.Command(root+"/tests/broker/kafka.sh", "guard")
	guard.Env = append(os.Environ(), env...)
	pipe, err := guard.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := guard.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		pipe.Close()
		if err := guard.Wait(); err != nil {
			t.Errorf("removing the broker: %v", err)
		}
	})
}
