package life

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/faultnet"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/internal/rig"
	"github.com/weirstream/weir/tests/virtual/process"
)

// deployment runs the instances of the job, and the commands.
type deployment struct {
	t      *testing.T
	links  *faultnet.Network
	client *http.Client
	log    io.Writer
	dir    string
	// settings are the SET statements of each file.
	settings string
	// urls puts the addresses of the callees into a script.
	urls *strings.Replacer
	// pipeline is the file around a script with a handler.
	pipeline    string
	parallelism int
	instances   []*instance
}

type instance struct {
	name, http string
	flags      []string
	// running is nil while the instance is down.
	running *process.Process
}

func newDeployment(t *testing.T, broker string, instances int) *deployment {
	network := virtual.NetworkOf(t)
	d := &deployment{
		t: t, links: faultnet.NewOn(network), log: io.Discard, dir: t.TempDir(),
		client: &http.Client{Transport: &http.Transport{DialContext: network.Dial, DisableKeepAlives: true}},
	}
	t.Cleanup(d.links.Close)
	if os.Getenv("LOG") != "" {
		d.log = t.Output()
	}
	d.set("pipeline.name", jobName)
	d.set("weir.kafka.brokers", broker)
	d.set("weir.checkpoint.store", "file://"+filepath.Join(d.dir, "checkpoints"))

	for n := range instances {
		i := &instance{name: fmt.Sprint("weir-", n), http: ports.Free(t)}
		i.flags = []string{"--instance", i.name, "--http-listen", i.http}
		d.instances = append(d.instances, i)
	}
	if instances > 1 {
		d.formCluster()
	}
	return d
}

func (d *deployment) set(key, value string) {
	d.settings += fmt.Sprintf("SET '%s' = '%s';\n", key, value)
}

func (d *deployment) formCluster() {
	var peers []string
	for _, i := range d.instances {
		listen := ports.Free(d.t)
		advertised, err := d.links.Attach(i.name, listen)
		must(d.t, err)
		peers = append(peers, advertised)
		i.flags = append(i.flags, "--cluster-id", i.name, "--cluster-listen", listen, "--cluster-advertise", advertised,
			"--cluster-dir", filepath.Join(d.dir, i.name+"-raft"))
	}
	d.set("weir.cluster.peers", strings.Join(peers, ","))
}

// fileOf writes the file of a script.
func (d *deployment) fileOf(s script) string {
	file := filepath.Join(d.t.TempDir(), "job.sql")
	must(d.t, os.WriteFile(file, []byte(d.settings+d.urls.Replace(s.sql())), 0o600))
	if s.hasHandler() {
		file = filepath.Join(filepath.Dir(file), "pipeline.yaml")
		must(d.t, os.WriteFile(file, []byte(d.pipeline), 0o600))
	}
	return file
}

// weir starts a command with the file of a script, and with the settings of an instance.
func (d *deployment) weir(i *instance, stateDir string, s script, args ...string) *process.Process {
	fmt.Fprintln(d.log, "$ weir", strings.Join(args, " "))
	args = append(args, d.fileOf(s), "--state-dir", stateDir, fmt.Sprint("--parallelism=", d.parallelism))
	return process.Start(d.t, d.log, append(args, i.flags...)...)
}

// command starts a command that prints JSON.
func (d *deployment) command(s script, args ...string) *process.Process {
	return d.weir(d.instances[0], filepath.Join(d.dir, "commands"), s, append(args, "--output=json")...)
}

func (d *deployment) stateDir(i *instance) string { return filepath.Join(d.dir, i.name) }

// start starts each instance that is down.
func (d *deployment) start(s script, flags ...string) {
	for _, i := range d.instances {
		if i.running == nil {
			i.running = d.weir(i, d.stateDir(i), s, append([]string{"run"}, flags...)...)
		}
	}
}

func (d *deployment) kill(i *instance) {
	d.checkAlive()
	i.running.Kill()
	i.running = nil
}

// statusUnfinished is the exit status of a stop without a final checkpoint.
const statusUnfinished = 4

// stopAll stops one instance after another. The last one of a cluster has no majority, so it cannot
// take a final checkpoint if the previous stop has left it work.
func (d *deployment) stopAll() {
	for n, i := range d.instances {
		if n > 0 && n == len(d.instances)-1 {
			d.stop(i, statusUnfinished)
		} else {
			d.stop(i)
		}
	}
}

// stop expects the exit status 0, or one of alsoAllowed.
func (d *deployment) stop(i *instance, alsoAllowed ...int) {
	if status := i.running.Stop(); status != 0 && !slices.Contains(alsoAllowed, status) {
		d.t.Fatalf("%s has stopped with status %d:\n%s", i.name, status, i.running.Stderr.Tail())
	}
	i.running = nil
}

// roll restarts one instance at a time. It calls whileDown if no instance runs in between.
func (d *deployment) roll(s script, whileDown func(), flags ...string) {
	for n, i := range d.instances {
		if n > 0 {
			d.awaitReady(d.instances[n-1])
		}
		d.stop(i)
		if len(d.instances) == 1 {
			whileDown()
		}
		d.start(s, flags...)
	}
}

// isolate holds or releases all traffic between an instance and its peers.
func (d *deployment) isolate(i *instance, on bool) {
	for _, other := range d.instances {
		d.links.Hold(i.name, other.name, on)
		d.links.Hold(other.name, i.name, on)
	}
}

// delay sets the latency of all that an instance sends to its peers.
func (d *deployment) delay(i *instance, by time.Duration) {
	for _, other := range d.instances {
		d.links.Delay(i.name, other.name, by)
	}
}

func (d *deployment) checkAlive() {
	for _, i := range d.instances {
		if i.running != nil && i.running.Ended() {
			d.t.Fatalf("%s has exited with status %d:\n%s", i.name, i.running.Wait(), i.running.Stderr.Tail())
		}
	}
}

// patience is the virtual time within which the job must make progress.
const patience = 3 * time.Minute

// await fails the test unless check returns nil in time.
func (d *deployment) await(check func() error) {
	d.t.Helper()
	must(d.t, rig.Poll{Within: patience, Every: 250 * time.Millisecond}.Until(func() error {
		d.checkAlive()
		return check()
	}))
}

func (d *deployment) awaitReady(i *instance) { d.get(i, "/readyz") }

// get repeats a request until its status is 200, and returns the body.
func (d *deployment) get(i *instance, path string) (body []byte) {
	d.await(func() error {
		response, err := d.client.Get("http://" + i.http + path)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err = io.ReadAll(response.Body)
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("%s of %s: %s: %s", path, i.name, response.Status, body)
		}
		return err
	})
	return body
}
