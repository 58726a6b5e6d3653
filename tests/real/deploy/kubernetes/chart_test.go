//go:build deploy && linux

package kubernetes

import (
	"fmt"
	"path/filepath"
	"reflect"
	"strings"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/history"
)

// released is the release from which a cluster can roll.
const released = "34b37b9"

// testReleased upgrades a release of the earlier chart, and keeps its values. It changes the chart
// and a file in a ConfigMap at first, and then the image.
func testReleased(n *namespace, workload string, replicas int, mode string) {
	j := newJob(n)
	pipeline := write(n.t, "pipeline.yaml",
		fmt.Sprintf("version: 1\nsql: job.sql\nparallelism: 1\nkafka: {brokers: [%q]}\n", broker))
	script := filepath.Join(filepath.Dir(pipeline), "job.sql")
	n.run("cp", write(n.t, "job.sql", j.sql), script)
	n.run("weir", "topics", "create", pipeline)
	values := []string{
		"--set-file", "pipeline=" + pipeline, "--set-file", `files.job\.sql=` + script,
		"--set", fmt.Sprintf("%s,replicas=%d,%s,image=%s", mode, replicas, smallPods, releasedImage),
	}
	oldChart, chart := filepath.Join(history.Source(released), "deploy/helm/weir"), testrun.File("deploy/helm/weir")
	large := func(line string) string { return "files.large=" + write(n.t, "large", strings.Repeat(line, 30000)) }
	n.run(n.helm, append([]string{"install", "orders", oldChart, "--set-file", large("a line\n")}, values...)...)
	j.start(workload, replicas)
	if workload == deployment {
		replicas++
		n.kubectl("scale", workload, fmt.Sprint("--replicas=", replicas))
		n.awaitRollout(workload, replicas)
	}

	configMap, certificate := "configmaps/"+n.pods()[0].configMap(), n.certificate()
	n.run(n.helm, "upgrade", "orders", chart, "--reuse-values", "--set-file", large("another\n"))
	if err := n.get(configMap, nil); err != nil {
		n.t.Errorf("the old pods have lost their pipeline: %v", err)
	}
	n.awaitRollout(workload, replicas)
	j.traffic.awaitResults()

	n.run(n.helm, append([]string{"upgrade", "orders", chart}, append(values, "--set", "image="+weirImage)...)...)
	n.awaitRollout(workload, replicas)
	if n.get(configMap, nil) == nil {
		n.t.Errorf("%s remains, although no pod uses it", configMap)
	}
	if n.certificate() != certificate {
		n.t.Error("the upgrades have replaced the certificate")
	}
	j.traffic.finish()
}

// certificate returns the generated certificate of a cluster, or nothing.
func (n *namespace) certificate() string {
	return n.kubectl("get", "secrets", "--field-selector", "type=kubernetes.io/tls", "--output", "jsonpath={..data}")
}

// testSingle begins with a wrong installation. Its job has the checkpoints in a claim, and files that
// need a ConfigMap.
func testSingle(n *namespace) {
	n.kubectl("create", "--filename", "testdata/claim.yaml")
	j := newJob(n)
	right := j.sql
	j.sql = strings.Replace(right, "SUM(amount)", "SUM(amout)", 1)
	j.install("store.existingClaim=store")
	n.until("the reason in the log", func() error {
		out, err := n.command("kubectl", "logs", statefulSet, "-c", "topics").CombinedOutput()
		if !strings.Contains(string(out), "amout") {
			return fmt.Errorf("%s: %w", out, err)
		}
		return nil
	})

	j.sql = right
	j.upgrade("--set-file", "files.large="+write(n.t, "large", strings.Repeat("a line\n", 30000)))
	j.start(statefulSet, 1)
	j.refuseEdit("stored rows lack")
	n.refused("runs in mode single", n.helm, j.chart("upgrade", "--reuse-values", "--set", "mode=deployment")...)
	j.traffic.finish()

	n.run(n.helm, "uninstall", "orders")
	n.awaitOnly("persistentvolumeclaim/data-orders-weir-0", "persistentvolumeclaim/store", "secret/readers")
}

// refuseEdit tries an edit that needs a flag.
func (j *job) refuseEdit(reason string) {
	j.t.Helper()
	before, edited := j.pods(), *j
	edited.sql = withColumn(j.sql, "MIN(amount) AS least")
	j.refused("pre-upgrade hooks failed", j.helm, edited.chart("upgrade", "--reuse-values")...)
	j.wantIn(j.kubectl("logs", "job/orders-weir-check"), reason)
	if after := j.pods(); !reflect.DeepEqual(after, before) {
		j.t.Errorf("a refused upgrade has changed the pods from %+v to %+v", before, after)
	}
}

// awaitOnly waits until the namespace has only these objects, besides those of Kubernetes itself.
func (n *namespace) awaitOnly(objects ...string) {
	n.t.Helper()
	n.until("the end of the release", func() error {
		left := strings.Fields(n.kubectl("get", "all,poddisruptionbudgets,persistentvolumeclaims,configmaps,secrets",
			"--output", "name", "--field-selector", "metadata.name!=kube-root-ca.crt"))
		if fmt.Sprint(left) != fmt.Sprint(objects) {
			return fmt.Errorf("the namespace has %v", left)
		}
		return nil
	})
}

// testHelm3 takes a StatefulSet through an edit and a rollback, with readers.
func testHelm3(n *namespace) {
	n.helm = "helm-3"
	j := newJob(n)
	j.install("mode=statefulset,replicas=3")
	j.start(statefulSet, 3)
	n.wantSpread()
	stopReaders := j.startReaders()
	j.refuseEdit("--accept-nulls=totals")
	j.sql = withFilter(j.sql, 0)
	j.upgrade()
	n.awaitRollout(statefulSet, 3)
	n.run(n.helm, "rollback", "orders", "1")
	n.awaitRollout(statefulSet, 3)
	stopReaders()
	j.traffic.finish()

	n.run(n.helm, "uninstall", "orders")
	const claim = "persistentvolumeclaim/data-orders-weir-"
	n.awaitOnly(claim+"0", claim+"1", claim+"2", "secret/readers")
}

// testScaling follows the number of pods, which are never scheduled.
func testScaling(n *namespace, helm string, force ...string) {
	n.helm = helm
	j := newJob(n)
	want := func(replicas int) {
		n.t.Helper()
		n.until("the number of pods", func() error {
			if got := n.workload(deployment).Spec.Replicas; got != replicas {
				return fmt.Errorf("got %d, want %d", got, replicas)
			}
			return nil
		})
	}
	j.install("mode=deployment,replicas=3,nodeSelector.no=node")
	j.upgrade("--set", "replicas=2")
	want(2)
	n.kubectl("scale", deployment, "--replicas=4")
	j.upgrade()
	j.upgrade()
	want(4)
	j.upgrade(append(force, "--set", "replicas=5")...)
	want(5)
	n.kubectl("scale", deployment, "--replicas=4")
	n.run(n.helm, append([]string{"rollback", "orders", "1"}, force...)...)
	want(3)

	n.run(n.helm, "uninstall", "orders", "--wait")
	n.kubectl("delete", "secret", "readers")
	j.install("mode=deployment,autoscaled=true,expect=4,nodeSelector.no=node")
	n.kubectl("autoscale", deployment, "--min=3", "--max=4")
	want(3)
	n.kubectl("delete", "hpa", "--all") // it would hide a wrong number
	j.upgrade("--set", "podLabels.edited=yes")
	n.run(n.helm, "rollback", "orders")
	want(3)
}
