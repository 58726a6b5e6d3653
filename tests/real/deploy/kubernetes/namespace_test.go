//go:build deploy && linux

package kubernetes

import (
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/programs"
)

// namespace enforces the restricted Pod Security Standard.
type namespace struct {
	*cluster
	t    *testing.T
	name string
	// kubeconfig selects the namespace.
	kubeconfig string
	// helm is the program for the chart's commands.
	helm string
}

func (c *cluster) namespace(t *testing.T, name string) *namespace {
	config := strings.Replace(read(t, c.dir, "kubeconfig"), `"context": {`, `"context": {"namespace": "`+name+`", `, 1)
	n := &namespace{cluster: c, t: t, name: name, kubeconfig: write(t, "kubeconfig", config), helm: "helm"}
	n.kubectl("create", "namespace", name)
	n.kubectl("label", "namespace", name,
		"pod-security.kubernetes.io/enforce=restricted", "pod-security.kubernetes.io/warn=restricted")
	n.until("the default ServiceAccount", func() error { return n.get("serviceaccounts/default", nil) })
	t.Cleanup(func() {
		if t.Failed() {
			n.describe()
		}
		n.kubectl("delete", "namespace", name, "--wait=false")
	})
	return n
}

// describe logs what explains a failure.
func (n *namespace) describe() {
	out, _ := n.command("sh", "-c", `kubectl get pods --output wide; kubectl events --types Warning | tail -20
		for pod in $(kubectl get pods --output name); do kubectl logs $pod --all-containers --prefix --tail 30; done`,
	).CombinedOutput()
	n.t.Logf("%s", out)
}

// get reads a resource of the core API group.
func (n *namespace) get(resource string, result any) error {
	return n.call(http.MethodGet, "/api/v1/namespaces/"+n.name+"/"+resource, "", result)
}

// command prepares a program in the cluster.
func (n *namespace) command(program string, args ...string) *exec.Cmd {
	return n.script(append([]string{"in", "env", "KUBECONFIG=" + n.kubeconfig, program}, args...)...)
}

// run runs a program in the cluster, which must succeed, and returns its stdout.
func (n *namespace) run(program string, args ...string) string {
	n.t.Helper()
	var stderr strings.Builder
	cmd := n.command(program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		n.t.Fatalf("%s %q: %v\n%s%s", program, args, err, out, &stderr)
	}
	return string(out)
}

func (n *namespace) kubectl(args ...string) string {
	n.t.Helper()
	return n.run("kubectl", args...)
}

// refused runs a program, which must fail with a message that contains want.
func (n *namespace) refused(want, program string, args ...string) {
	n.t.Helper()
	out, err := n.command(program, args...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), want) {
		n.t.Errorf("%q: got %v, want a failure with %q:\n%s", args, err, want, out)
	}
}

func (n *namespace) wantIn(text string, parts ...string) {
	n.t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			n.t.Errorf("%q is missing in:\n%s", part, text)
		}
	}
}

func (n *namespace) until(what string, try func() error) {
	n.t.Helper()
	programs.Wait{Patience: 2 * programs.Patience, Interval: 500 * time.Millisecond}.Until(n.t, what, try)
}

// workload returns a Deployment or a StatefulSet, which has a name such as deployments/shop.
func (n *namespace) workload(name string) (w workload) {
	n.t.Helper()
	err := n.call(http.MethodGet, "/apis/apps/v1/namespaces/"+n.name+"/"+name, "", &w)
	return must(w, err)(n.t)
}

// awaitRollout waits until a workload has that many pods, all up to date and ready, and no others.
func (n *namespace) awaitRollout(name string, replicas int) {
	n.t.Helper()
	n.until("the rollout of "+name, func() error {
		w := n.workload(name)
		s := w.Status
		if s.ObservedGeneration != w.Metadata.Generation || w.Spec.Replicas != replicas ||
			s.UpdatedReplicas != replicas || s.ReadyReplicas != replicas || len(n.pods()) != replicas {
			return fmt.Errorf("%+v", w)
		}
		return nil
	})
}

// pods returns the pods of the namespace, except those of Jobs.
func (n *namespace) pods() []pod {
	n.t.Helper()
	var list struct{ Items []pod }
	err := n.get("pods?labelSelector=!job-name", &list)
	return must(list.Items, err)(n.t)
}

// wantSpread checks that each node has one pod.
func (n *namespace) wantSpread() {
	n.t.Helper()
	var used []string
	for _, p := range n.pods() {
		used = append(used, p.Spec.NodeName)
	}
	slices.Sort(used)
	if !slices.Equal(used, nodes) {
		n.t.Errorf("the pods are on %v", used)
	}
}
