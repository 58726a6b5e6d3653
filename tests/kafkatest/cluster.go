package kafkatest

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

// Cluster is a running Apache Kafka of one or three nodes, each both a broker and a controller.
// Nodes count from 1.
type Cluster struct {
	*Endpoint
	script script
}

// Option changes the cluster that Start gives.
type Option func(*settings)

// settings are the result of the options. session is in milliseconds, and 0 stands for the default.
// listeners are further listeners, each NAME:PROTOCOL as kafka.sh takes them.
type settings struct {
	nodes      int
	session    int
	properties []string
	listeners  []string
	private    bool
	folder     string
}

// Nodes sets the number of nodes, 1 or 3. The default is 1. With three, topics have three replicas,
// of which two must be in sync.
func Nodes(n int) Option { return func(s *settings) { s.nodes = n } }

// SessionTimeout sets the milliseconds after which a dead broker loses its partitions. The default is 3000.
func SessionTimeout(ms int) Option { return func(s *settings) { s.session = ms } }

// Properties adds broker properties, each "name=value".
func Properties(lines ...string) Option {
	return func(s *settings) { s.properties = append(s.properties, lines...) }
}

// In sets the directory for the cluster's data, such as a tmpfs. The default is os.TempDir.
func In(folder string) Option { return func(s *settings) { s.folder = folder } }

// Private gives the test a cluster of its own, which ends with the test.
func Private() Option { return func(s *settings) { s.private = true } }

// env is the environment of the script that makes a cluster with these settings.
func (s settings) env(dir string) []string {
	env := []string{
		"WEIR_BROKER_DIR=" + dir, "WEIR_BROKER_NODES=" + strconv.Itoa(s.nodes),
		"WEIR_BROKER_LISTENERS=" + strings.Join(s.listeners, " "),
		"WEIR_BROKER_PROPERTIES=" + strings.Join(s.properties, "\n"),
	}
	if s.session != 0 {
		env = append(env, "WEIR_BROKER_SESSION="+strconv.Itoa(s.session))
	}
	return env
}

// plain reports whether the settings differ from the defaults at most in the number of nodes and in
// private.
func (s settings) plain() bool {
	return s.session == 0 && s.folder == "" && len(s.properties)+len(s.listeners) == 0
}

// Start returns a cluster with every node up and ready. Tests of one process that ask for the same
// options share it. Use Private if a test needs a clean cluster, or leaves nodes unusable.
func Start(t testing.TB, opts ...Option) *Cluster {
	t.Helper()
	s := settings{nodes: 1}
	for _, o := range opts {
		o(&s)
	}
	run, err := clusters.get(s)
	if err != nil {
		t.Fatalf("start Kafka: %v", err)
	}
	if s.private {
		t.Cleanup(func() { run.must(t, "wipe") })
	}
	brokers := strings.Split(strings.TrimSpace(clusters.start(t, run)), ",")
	return &Cluster{Endpoint: newEndpoint(t, brokers), script: run}
}

// Kill ends a node with SIGKILL.
func (c *Cluster) Kill(node int) { c.t.Helper(); c.script.must(c.t, "kill", node) }

// Stop ends a node with SIGTERM and waits until it has handed over its partitions and is gone.
func (c *Cluster) Stop(node int) { c.t.Helper(); c.script.must(c.t, "stop", node) }

// Restart starts a node that is down, or wakes one that is paused, and waits until it serves requests.
func (c *Cluster) Restart(node int) { c.t.Helper(); c.script.must(c.t, "start", node) }

// Pause stops a node with SIGSTOP: it keeps its connections, accepts new ones and answers nothing.
func (c *Cluster) Pause(node int) { c.t.Helper(); c.script.must(c.t, "pause", node) }

// Resume wakes a paused node. It does not wait.
func (c *Cluster) Resume(node int) { c.t.Helper(); c.script.must(c.t, "resume", node) }

// Addr is the address of a node.
func (c *Cluster) Addr(node int) string { return c.brokers[node-1] }

// Pid returns the process ID of a node, which must be running.
func (c *Cluster) Pid(node int) int {
	c.t.Helper()
	lines := strings.Split(strings.TrimSpace(c.script.must(c.t, "status")), "\n")
	f := strings.Fields(lines[node-1])
	pid, err := strconv.Atoi(f[2]) // the column of the process ID
	if err != nil {
		c.t.Fatalf("node %d is not running: %s", node, lines[node-1])
	}
	return pid
}

// Nodes is the number of nodes.
func (c *Cluster) Nodes() int { return len(c.brokers) }

// addresses returns a listener's address on each node.
func (c *Cluster) addresses(listener string) []string {
	c.t.Helper()
	var all []string
	// Each line has a node, the name of a listener, and its port.
	for line := range strings.Lines(c.script.must(c.t, "ports")) {
		if f := strings.Fields(line); f[1] == listener {
			all = append(all, net.JoinHostPort("127.0.0.1", f[2]))
		}
	}
	return all
}

// Tool runs one of Kafka's command-line tools by its class and returns its standard output.
func (c *Cluster) Tool(class string, args ...string) string {
	c.t.Helper()
	a := []any{class}
	for _, s := range args {
		a = append(a, s)
	}
	return c.script.must(c.t, "tool", a...)
}

// script runs kafka.sh for one cluster.
type script struct{ env []string }

func (s script) command(name string, args ...any) *exec.Cmd {
	cmd := exec.Command(testrun.File("tests/broker/kafka.sh"), name)
	for _, a := range args {
		cmd.Args = append(cmd.Args, fmt.Sprint(a))
	}
	cmd.Env = append(os.Environ(), s.env...)
	return cmd
}

// must runs a command of kafka.sh, and returns its standard output. A failure ends the test.
func (s script) must(t testing.TB, name string, args ...any) string {
	t.Helper()
	var errors strings.Builder
	cmd := s.command(name, args...)
	cmd.Stderr = &errors
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("kafka.sh %s %v: %v\n%s", name, args, err, errors.String())
	}
	return string(out)
}

// clusters has the clusters that the tests of this process share. It is global because they outlive
// a single test.
var clusters = registry{byKey: make(map[string]script)}

type registry struct {
	sync.Mutex
	// byKey has the shared clusters by a hash of their settings.
	byKey map[string]script
	// guarded keeps the pipes to the guard processes open. When this process exits, the pipes close
	// and the guards wipe the clusters.
	guarded []io.Closer
}

// get returns the cluster with these settings, which may not be running yet. It starts a guard
// process for a new cluster.
func (r *registry) get(s settings) (script, error) {
	// The developer keeps these clusters running between runs, so they get no guard. They have the
	// default settings, and cannot serve a test that needs others or a cluster of its own.
	if dir := os.Getenv("WEIR_TEST_CLUSTERS"); dir != "" && s.plain() && !s.private {
		return script{s.env(filepath.Join(dir, fmt.Sprintf("nodes-%d", s.nodes)))}, nil
	}
	if len(s.listeners) == 0 {
		s.listeners = []string{proxyListener} // so that Start and Proxied share a cluster
	}
	r.Lock()
	defer r.Unlock()
	key := fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(s.env(s.folder), "\x00"))))
	if run, ok := r.byKey[key]; ok && !s.private {
		return run, nil
	}
	dir, err := os.MkdirTemp(s.folder, "weir-kafka-")
	if err != nil {
		return script{}, err
	}
	run := script{s.env(dir)}
	if err := r.guard(run); err != nil {
		return script{}, err
	}
	if !s.private {
		r.byKey[key] = run
	}
	return run, nil
}

// start starts the nodes that are down. Calls are serialized, because several tests may want the
// same cluster at once.
func (r *registry) start(t testing.TB, run script) (brokers string) {
	t.Helper()
	r.Lock()
	defer r.Unlock()
	return run.must(t, "start")
}

// guard starts a process that wipes the cluster when its standard input ends. This process holds
// the write end of that pipe, so the input ends when it exits, even by a crash.
func (r *registry) guard(run script) error {
	ours, theirs, err := os.Pipe()
	if err != nil {
		return err
	}
	defer ours.Close()
	cmd := run.command("guard")
	cmd.Stdin = ours
	// An interrupt at the terminal must not kill the guard before it has wiped the cluster.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	r.guarded = append(r.guarded, theirs)
	return nil
}
