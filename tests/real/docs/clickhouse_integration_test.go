//go:build integration

package docs

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
)

// TestClickHouseGuide sets the two variables that the page asks for.
func TestClickHouseGuide(t *testing.T) {
	t.Parallel()
	env := []string{
		"PATH=" + buildWeir(t) + ":" + os.Getenv("PATH"), "WEIR__HTTP__LISTEN=" + ports.Free(t),
		"BROKERS=" + kafkatest.Fake(t).Brokers()[0], "CLICKHOUSE_URL=" + startClickHouse(t),
	}
	shell{dir: t.TempDir(), env: env}.check(t, readPage(t, "docs/connectors/clickhouse.md"))
}

// startClickHouse returns the URL of a server with the engine of ClickHouse.
func startClickHouse(t *testing.T) string {
	install := exec.Command("testdata/clickhouse/chdb.sh")
	install.Stderr = t.Output()
	python, err := install.Output()
	if err != nil {
		t.Fatal(err)
	}

	server := exec.CommandContext(t.Context(), strings.TrimSpace(string(python)), "testdata/clickhouse/server.py",
		t.TempDir())
	server.Stderr = t.Output()
	output, err := server.StdoutPipe()
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // the end of the test has killed it

	port, err := bufio.NewReader(output).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return "http://127.0.0.1:" + strings.TrimSpace(port)
}
