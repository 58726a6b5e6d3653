//go:build sdk

package docs

import (
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/ports"
)

// TestServices runs the pages that start a service, and the services that weir init writes.
func TestServices(t *testing.T) {
	bin := buildWeir(t)
	t.Run("tutorial", func(t *testing.T) {
		t.Parallel()
		serviceShell(t, bin, t.TempDir()).check(t, readPage(t, "docs/yaml/python.md"))
	})
	t.Run("sql", func(t *testing.T) {
		t.Parallel()
		serviceShell(t, bin, t.TempDir()).check(t, readPage(t, "docs/sql/user-functions.md"))
	})
	t.Run("stateful", func(t *testing.T) {
		t.Parallel()
		serviceShell(t, bin, t.TempDir()).check(t, readPage(t, "docs/sql/stateful-functions.md"))
	})
	t.Run("views", func(t *testing.T) {
		t.Parallel()
		_, port, _ := strings.Cut(ports.Free(t), ":")
		guide := readPage(t, "docs/sql/views.md").replacing(t, " 8470", " "+port).replacing(t, ":8470", ":"+port)
		sh := serviceShell(t, bin, checkout(t))
		sh.env = append(sh.env, "no_proxy=127.0.0.1,"+os.Getenv("no_proxy"))
		sh.check(t, guide.onFreePort(t))
	})
	for _, example := range []string{"velocity", "carts", "java-handler"} {
		t.Run(example, func(t *testing.T) {
			t.Parallel()
			serviceShell(t, bin, checkout(t)).check(t, readPage(t, "examples/"+example+"/README.md"))
		})
	}
	for _, lang := range []string{"python", "typescript", "go"} {
		t.Run("init-"+lang, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			out, err := exec.Command(bin+"/weir", "init", "--lang", lang, dir).CombinedOutput()
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			serviceShell(t, bin, "/").check(t, pageOfInit(t, string(out)))
		})
	}
}

// serviceShell has weir on its PATH, and a free port for the service.
func serviceShell(t *testing.T, bin, dir string) shell {
	t.Helper()
	_, port, err := net.SplitHostPort(ports.Free(t))
	if err != nil {
		t.Fatal(err)
	}
	return shell{dir: dir, env: []string{
		"PATH=" + bin + ":" + os.Getenv("PATH"), "SERVICE_PORT=" + port,
		"npm_config_audit=false", "npm_config_prefer_offline=true",
	}}
}

// pageOfInit returns the commands that weir init has printed. A background job stands for the first
// terminal.
func pageOfInit(t *testing.T, printed string) page {
	t.Helper()
	_, commands, _ := strings.Cut(printed, "start the service:\n")
	start, try, ok := strings.Cut(commands, "\nthen, in another terminal:\n")
	if !ok {
		t.Fatalf("no commands in %q", printed)
	}
	const wait = `until (: </dev/tcp/127.0.0.1/$SERVICE_PORT); do kill -0 $! || exit; sleep 0.1; done`
	return parsePage("weir init", "```sh\n"+start+" &\n"+wait+"\n"+try+"weir test --crash\n```")
}
