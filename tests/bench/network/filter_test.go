//go:build bench && linux

package network

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/programs"
)

// isolatedVariable is set in the process that runs in the namespace.
const isolatedVariable = "WEIR_TEST_ISOLATED"

// rerunIsolated runs the test binary again, in a new network namespace. Downloads come first.
func rerunIsolated(t *testing.T) {
	postgrestest.Bin(t)
	if os.Getenv("WEIR") == "" {
		t.Setenv("WEIR", programs.BuildWeir(t))
	}
	t.Setenv(isolatedVariable, "1")

	cmd := exec.Command(os.Args[0], os.Args[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	must(t, cmd.Run())
}

// prepareNamespace refuses to touch a network that is in use. In a new one, even loopback is down.
func prepareNamespace(t *testing.T) {
	interfaces, err := net.Interfaces()
	must(t, err)
	for _, i := range interfaces {
		if i.Flags&net.FlagUp != 0 {
			t.Fatalf("interface %s is up, so this is no new network namespace; unset %s", i.Name, isolatedVariable)
		}
	}

	programs.Output(t, exec.Command("ip", "link", "set", "lo", "up"))
	nft(t, "add table inet faults")
	nft(t, "add chain inet faults sent { type filter hook output priority 0; }")
	nft(t, "add chain inet faults received { type filter hook input priority 0; }")
	nft(t, "add rule inet faults received meta mark 1 drop") // a drop at the sender would give it an error
}

func nft(t *testing.T, command string) { programs.Output(t, exec.Command("nft", command)) }

// drop drops what m sends to the addresses.
func drop(t *testing.T, m *member, addresses ...string) {
	for _, address := range addresses {
		nft(t, fmt.Sprintf("add rule inet faults sent meta skgid %d tcp dport %s meta mark set 1", m.group, portOf(address)))
	}
}

// forget drops both directions of the open connections of m, except those of its HTTP server.
func forget(t *testing.T, m *member) {
	const rule = "add rule inet faults sent tcp sport %s tcp dport %s meta mark set 1;"
	var rules strings.Builder
	for line := range strings.Lines(programs.Output(t, exec.Command("ss", "-Htnp", "state", "established"))) {
		fields := strings.Fields(line)
		if strings.Contains(line, fmt.Sprintf("pid=%d,", m.process.Pid())) && fields[2] != m.http {
			local, remote := portOf(fields[2]), portOf(fields[3])
			fmt.Fprintf(&rules, rule+rule, local, remote, remote, local)
		}
	}
	if rules.Len() == 0 {
		t.Fatalf("ss shows no connection of %s", m.name)
	}
	nft(t, rules.String())
}

func heal(t *testing.T) { nft(t, "flush chain inet faults sent") }

func portOf(address string) string { return address[strings.LastIndex(address, ":")+1:] }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
