//go:build deploy && linux

package kubernetes

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/consenttest"
	"github.com/weirstream/weir/tests/programs"
)

const manualPath = "docs/operate/kubernetes.md"

// shellBlocks has the number of shell blocks that the scenarios run in each section of the manual.
var shellBlocks = map[string]int{
	"Install the chart": 1, "Read a view": 2, "Upgrade": 3, "Rebuild": 1, "Scale": 1, "Nodes and zones": 1,
	"Uninstall": 1, "GitOps": 2, "Beside a service": 1,
}

// manualBlocks returns the code blocks in a language, by the title of their section.
func manualBlocks(t *testing.T, language string) map[string][]string {
	blocks, fenced := map[string][]string{}, regexp.MustCompile("(?s)```"+language+"\\b[^\n]*\n(.*?)```")
	for section := range strings.SplitSeq(read(t, testrun.File(manualPath)), "\n## ") {
		title, _, _ := strings.Cut(section, "\n")
		for _, match := range fenced.FindAllStringSubmatch(section, -1) {
			blocks[title] = append(blocks[title], match[1])
		}
	}
	return blocks
}

func manualBlock(t *testing.T, section, language string, index int) string {
	return manualBlocks(t, language)[section][index]
}

func TestEachCommandOfTheManualHasAScenario(t *testing.T) {
	for section, blocks := range manualBlocks(t, "sh") {
		if len(blocks) != shellBlocks[section] {
			t.Errorf("%q has %d shell blocks, and the scenarios run %d", section, len(blocks), shellBlocks[section])
		}
	}
}

// shell is the directory in which a reader follows the manual.
type shell struct {
	*namespace
	workDir string
}

func (n *namespace) shell() shell {
	s := shell{n, n.t.TempDir()}
	if err := os.Symlink(testrun.File("deploy"), filepath.Join(s.workDir, "deploy")); err != nil {
		n.t.Fatal(err)
	}
	return s
}

func (s shell) save(name, text string) {
	if err := os.WriteFile(filepath.Join(s.workDir, name), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// prepare joins blocks of a section, as they are printed.
func (s shell) prepare(section string, indexes ...int) *exec.Cmd {
	var code string
	for _, i := range indexes {
		code += manualBlock(s.t, section, "sh", i)
	}
	cmd := s.command("IMAGE="+weirImage, "BROKERS="+broker, "NAMESPACE="+s.name, "bash", "-euo", "pipefail", "-c", code)
	cmd.Dir = s.workDir
	return cmd
}

func (s shell) follow(section string, indexes ...int) string {
	s.t.Helper()
	return programs.Output(s.t, s.prepare(section, indexes...))
}

// refuseUpgrade checks that the manual's upgrade fails, and that the log names the missing flag.
func (s shell) refuseUpgrade() (flag string) {
	s.t.Helper()
	if out, err := s.prepare("Upgrade", 0).CombinedOutput(); err == nil {
		s.t.Fatalf("the check has passed an edit that needs a flag:\n%s", out)
	}
	return consenttest.Flag(s.t, s.follow("Upgrade", 1), "--accept-nulls=totals")
}

// testManual follows the manual from the installation to the removal.
func testManual(n *namespace) {
	s, script := n.shell(), manualBlock(n.t, "Install the chart", "sql", 0)
	s.save("job.sql", script)
	n.wantIn(s.follow("Install the chart", 0), "rollout status deployment/orders-weir", "orders, exactly_once")
	traffic := n.startTraffic("orders", "totals")
	n.wantIn(s.follow("Read a view", 0, 1), `"row":null`)

	script = withFilter(script, 0)
	s.save("job.sql", script)
	s.follow("Upgrade", 0)
	script = withColumn(script, "MAX(amount) AS most")
	s.save("job.sql", script)
	flag := s.refuseUpgrade()
	accept := s.prepare("Upgrade", 2) // the last argument has the commands, with the flag of an example
	commands := &accept.Args[len(accept.Args)-1]
	*commands = strings.Replace(*commands, consenttest.Flag(n.t, *commands, "--accept-nulls="), flag, 1)
	programs.Output(n.t, accept)
	s.save("job.sql", withColumn(script, "MIN(amount) AS least"))
	s.refuseUpgrade() // --reuse-values keeps the flag, but it is spent

	n.wantIn(s.follow("Rebuild", 0), "is requested")
	traffic.awaitRows("the rebuild", func(_ string, row total) bool { return row.Least == 1 })
	n.awaitRollout(deployment, 3)
	if args := n.pods()[0].Spec.Containers[0].Args; slices.Contains(args, flag) {
		n.t.Errorf("a later upgrade has kept the flag: %q", args)
	}

	s.follow("Scale", 0)
	s.follow("Upgrade", 0)
	n.wantIn(n.run(n.helm, "get", "hooks", "orders"), "orders-weir-check") // the same ID does not rebuild
	n.wantIn(n.kubectl("logs", "job/orders-weir-rebuild"), "is requested")
	s.follow("Nodes and zones", 0)
	n.awaitRollout(deployment, 4)
	traffic.finish()

	s.follow("Uninstall", 0)
	n.awaitOnly("secret/orders-readers")
}

// testGitOps applies the output of helm template, and finally an edit that cannot use the state.
func testGitOps(n *namespace) {
	s, j := n.shell(), newJob(n)
	s.follow("GitOps", 0)
	s.save("job.sql", j.sql)
	s.follow("GitOps", 1)
	j.start(deployment, 3)
	generation := n.workload(deployment).Metadata.Generation
	s.follow("GitOps", 1)
	if got := n.workload(deployment).Metadata.Generation; got != generation {
		n.t.Errorf("the same input has changed the Deployment from generation %d to %d", generation, got)
	}

	s.save("job.sql", withFilter(j.sql, 0))
	s.follow("GitOps", 1)
	n.awaitRollout(deployment, 3)
	s.save("job.sql", withColumn(j.sql, "MAX(amount) AS most"))
	s.follow("GitOps", 1)
	n.kubectl("delete", "configmaps", "--selector", "app.kubernetes.io/instance=orders") // as a pruning tool would
	n.replaceInStall()
	j.traffic.finish()
}
