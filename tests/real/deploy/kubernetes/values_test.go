//go:build deploy && linux

package kubernetes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/programs"
	"github.com/weirstream/weir/tests/tools"
)

// awkward is text that a template engine or a YAML parser could take for its own.
const awkward = "{{ fail \"evaluated\" }} <no value> $(POD_NAME) \\n 'ü😀'\t\r\n---\nkind: Secret\u2028  \n\n"

// chart returns the arguments of a helm command for the release orders with a pipeline file.
func (n *namespace) chart(command, pipeline string, flags ...string) []string {
	return append([]string{
		command, "orders", testrun.File("deploy/helm/weir"),
		"--set", "image=" + weirImage, "--set-file", "pipeline=" + write(n.t, "pipeline.yaml", pipeline),
	}, flags...)
}

func readPipeline(n *namespace) string { return read(n.t, "testdata/pipeline.yaml") }

// testOptions installs a release with all options, whose pods are created but never run.
func testOptions(n *namespace) {
	n.kubectl("create", "--filename", "testdata/crds.yaml")
	n.kubectl("wait", "--filename", "testdata/crds.yaml", "--for", "condition=Established",
		"--timeout", programs.Patience.String())
	pipeline := "---\n# {{ .Release.Name }} <no value>\r\n" + readPipeline(n) +
		"http: {tls: {cert: tls.crt}, token: '${TOKEN}'}\n\n"
	flags := []string{
		"--values", "testdata/all-options.yaml", "--set-file", `files.order\.avsc=` + write(n.t, "file", awkward),
	}
	n.run(n.helm, n.chart("install", pipeline, append(flags, "--set", "mode=statefulset,replicas=5")...)...)
	n.until("five pods", func() error {
		if pods := n.pods(); len(pods) != 5 {
			return fmt.Errorf("there are %d", len(pods))
		}
		return nil
	})
	p := n.pods()[0]
	if files := p.Metadata.Annotations; files["weir/file-0"] != awkward || files["weir/file-1"] != pipeline {
		n.t.Errorf("the files have changed: %q", files)
	}
	if scheme := p.Spec.Containers[0].ReadinessProbe.HTTPGet.Scheme; scheme != "HTTPS" {
		n.t.Errorf("the probe of a job with http.tls uses %s", scheme)
	}
	n.checkServiceMonitor()
	n.checkPrometheusRule()
	n.refused("keep their votes", n.helm, n.chart("upgrade", pipeline, "--reuse-values", "--set", "replicas=3")...)

	// helm template includes the hooks. The Pod Security Standard warns of a workload's template.
	strict := n.namespace(n.t, "strict")
	for _, mode := range []string{"mode=single", "mode=statefulset,replicas=3", "mode=deployment,replicas=2,expect=4"} {
		manifest := strict.run(n.helm, n.chart("template", pipeline, append(flags, "--set", mode)...)...)
		strict.kubectl("create", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "--filename",
			write(n.t, "all.yaml", manifest))
	}
	n.refused("violates PodSecurity", "kubectl", "run", "plain", "--image", weirImage, "--dry-run=server")
}

func (n *namespace) monitoring(resource string, result any) {
	n.t.Helper()
	if err := n.call(http.MethodGet, "/apis/monitoring.coreos.com/v1/namespaces/"+n.name+"/"+resource+"/orders-weir",
		"", result); err != nil {
		n.t.Fatal(err)
	}
}

// checkServiceMonitor follows the selectors and the port's name from the ServiceMonitor to the pods.
func (n *namespace) checkServiceMonitor() {
	var monitor struct {
		Spec struct {
			Selector  struct{ MatchLabels map[string]string }
			Endpoints []struct{ Port, Scheme string }
		}
	}
	n.monitoring("servicemonitors", &monitor)
	var services struct {
		Items []struct {
			Spec struct {
				Selector map[string]string
				Ports    []struct{ Name, TargetPort string }
			}
		}
	}
	if err := n.get("services"+selecting(monitor.Spec.Selector.MatchLabels), &services); err != nil ||
		len(services.Items) != 1 {
		n.t.Fatalf("the ServiceMonitor selects %+v: %v", services.Items, err)
	}
	service, endpoint := services.Items[0].Spec, monitor.Spec.Endpoints[0]
	var pods struct{ Items []pod }
	if err := n.get("pods"+selecting(service.Selector), &pods); err != nil || len(pods.Items) != 5 {
		n.t.Fatalf("the Service selects %d pods: %v", len(pods.Items), err)
	}
	port, target := service.Ports[0], pods.Items[0].Spec.Containers[0].Ports[0]
	if endpoint.Scheme != "https" || endpoint.Port != port.Name || port.TargetPort != target.Name ||
		target.ContainerPort != 8470 {
		n.t.Errorf("the scrape leads from %+v through %+v to %+v", endpoint, port, target)
	}
}

func selecting(labels map[string]string) string {
	var terms []string
	for name, value := range labels {
		terms = append(terms, name+"%3D"+value)
	}
	return "?labelSelector=" + strings.Join(terms, ",")
}

// checkPrometheusRule checks that all alerts are there, are valid, and see only this release.
func (n *namespace) checkPrometheusRule() {
	var resource struct{ Spec json.RawMessage }
	n.monitoring("prometheusrules", &resource)
	programs.Output(n.t,
		exec.Command(tools.Path(n.t, "promtool"), "check", "rules", write(n.t, "rules.json", string(resource.Spec))))
	var spec struct {
		Groups []struct {
			Rules []struct{ Alert, Expr string }
		}
	}
	if err := json.Unmarshal(resource.Spec, &spec); err != nil {
		n.t.Fatal(err)
	}
	rules, file := spec.Groups[0].Rules, must(os.ReadFile(testrun.File("deploy/monitoring/alerts.yaml")))(n.t)
	if want := strings.Count(string(file), "- alert:"); len(rules) != want {
		n.t.Errorf("the PrometheusRule has %d alerts, want %d", len(rules), want)
	}
	for _, r := range rules {
		if !strings.Contains(r.Expr, `weir_info{namespace="options", job="orders-weir"}`) {
			n.t.Errorf("%s is not confined to the release: %s", r.Alert, r.Expr)
		}
	}
}

func testRefusals(n *namespace) {
	const cluster = "mode=deployment,store.url=s3://bucket,peerTLSSecret=tls"
	pipeline := readPipeline(n)
	withStore := func(url string) string {
		return strings.Replace(pipeline, "checkpoint:", "checkpoint:\n  store: "+url, 1)
	}
	for _, c := range []struct{ pipeline, values, want string }{
		{pipeline, "replica=3", "'replica' not allowed"},
		{pipeline, "store.claim=a", "'claim' not allowed"},
		{pipeline, "mode=StatefulSet", "/mode"},
		{pipeline, "store.url=file:///tmp", "/store/url"},
		{pipeline, `files.pipeline\.yaml=a`, "pipeline.yaml"},
		{pipeline, "image=", "image is missing"},
		{pipeline, "replicas=3", "mode single runs one instance"},
		{pipeline, "mode=statefulset,replicas=3", "needs a checkpoint store that all pods share"},
		{pipeline, "mode=deployment", "needs a checkpoint store that all pods share"},
		{pipeline, "mode=statefulset,replicas=2,store.url=s3://bucket", "at least 3 replicas"},
		{pipeline, "store.url=s3://bucket,store.existingClaim=a", "conflicts"},
		{pipeline, "store.url=s3://key:secret@bucket", "has a user name or a password"},
		{
			strings.Replace(pipeline, "checkpoint:", "checkpoint:\n  guarantee: at_least_once", 1), cluster,
			"needs checkpoint.guarantee",
		},
		{pipeline, "expect=3", "only to mode deployment"},
		{pipeline, "args={--take-over}", "fence each other"},
		{pipeline, "prometheusRule.enabled=true", "serviceMonitor.enabled=true"},
		{pipeline, "env[0].name=WEIR__STATE__DIR", "which the chart sets"},
		{pipeline, "env[0].name=WEIR__HTTP__TOKEN,env[0].value=text", "use valueFrom.secretKeyRef"},
		{pipeline + "http: {token: text}", "mode=single", "http.token would be stored in clear text"},
		{pipeline + "cluster: {}", "mode=single", "has a cluster section"},
		{pipeline + "cluster: {plaintext: true}", cluster, "remove cluster.plaintext"},
		{strings.Replace(pipeline, "parallelism: 1", "", 1), cluster, "set parallelism"},
		{withStore("file:///tmp/checkpoints"), "mode=single", "not on the pod's volume"},
		{withStore("kafka://topic"), "mode=deployment", "each run would generate another certificate"},
		{pipeline, "mode=statefulset,replicas=2,store.url=kafka://topic", "at least 3 replicas"},
		{withStore("s3://bucket"), "mode=deployment", "each run would generate another certificate"},
		{"", "mode=single", "pipeline is missing"},
		{"sql: job", "mode=single", "--set-file 'files.job=job'"},
		{"sql: job", "files.job=SET 'weir.kafka.sasl.password' = 'x'", "job has a literal password"},
		{"sql: job", "files.job=SET weir.kafka.sasl.password=x", "job has a literal password"},
		{"sql: job", "files.job=WITH ('avro-confluent.basic-auth.user-info' = 'a:x')", "job has a literal password"},
		{"sql: job", "files.job=SET weir.checkpoint.store=file:///tmp", "move the setting"},
		{"sql: job", "files.job=SET 'weir.checkpoint.store' = 'file:///tmp'", "move the setting"},
		{"", "sql=job.sql", "and not its path"},
		{"version: 1", "sql=SELECT 1", "add the line 'sql: job.sql'"},
		{"", `sql=SELECT 1,files.job\.sql=a`, "sql conflicts with job.sql"},
		{"", "sql=SET weir.kafka.sasl.password=x", "job.sql has a literal password"},
		{pipeline, "edit.args={--from-savepoint=a}", "/edit/args"},
		{pipeline, cluster + ",autoscaled=true", "set expect"},
		{"pipeline.yaml", "mode=single", "--set-file"},
		{"\xff\xfej\x00", "mode=single", "not UTF-8"},
		{pipeline + "# caf\xe9", "mode=single", "not UTF-8"},
		{pipeline, "files.names=a\u0085b", "names is not UTF-8, or has a control character"},
	} {
		n.refused(c.want, n.helm, n.chart("template", c.pipeline, "--set", c.values)...)
	}
	args := n.chart("template", withStore("file://${WEIR_DATA:/var/lib/weir}/checkpoints"))
	n.run(n.helm, args...)
	args[1] = "1st"
	n.refused("begin it with a letter", n.helm, args...)
}
