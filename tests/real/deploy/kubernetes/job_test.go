//go:build deploy && linux

package kubernetes

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

const (
	deployment  = "deployments/orders-weir"
	statefulSet = "statefulsets/orders-weir"
	// smallPods lets the pods of several scenarios fit on the nodes.
	smallPods = "resources.requests.cpu=10m,resources.requests.memory=64Mi"
)

// job is the release orders. It runs the script of the manual, with a name and topics of its own.
type job struct {
	*namespace
	traffic *traffic
	sql     string
}

func newJob(n *namespace) *job {
	script := strings.NewReplacer("'orders'", "'"+n.name+"-orders'", "'totals'", "'"+n.name+"-totals'").
		Replace(manualBlock(n.t, "Install the chart", "sql", 0))
	return &job{namespace: n, sql: "SET 'pipeline.name' = '" + n.name + "';\n" + script}
}

// withColumn returns the script with a further aggregate, which the stored groups lack.
func withColumn(script, column string) string {
	return strings.Replace(script, " FROM orders", ", "+column+" FROM orders", 1)
}

// withFilter returns another revision of the script for each number. The filter passes every order.
func withFilter(script string, number int) string {
	start, _, _ := strings.Cut(script, " FROM orders")
	return fmt.Sprintf("%s FROM orders WHERE amount > -%d GROUP BY customer;\n", start, number+1)
}

// chart returns the arguments of a helm command with the job's script.
func (j *job) chart(command string, flags ...string) []string {
	return append([]string{
		command, "orders", testrun.File("deploy/helm/weir"), "--set-file", "sql=" + write(j.t, "job.sql", j.sql),
	}, flags...)
}

// install installs the chart with a token for readers.
func (j *job) install(values string) {
	j.t.Helper()
	j.kubectl("create", "secret", "generic", "readers", "--from-literal", "WEIR__HTTP__READ_TOKEN="+readToken)
	j.run(j.helm, j.chart("install", "--set", values, "--set", smallPods,
		"--set", "image="+weirImage+",brokers="+broker+",envFrom[0].secretRef.name=readers")...)
}

func (j *job) upgrade(flags ...string) {
	j.t.Helper()
	j.run(j.helm, j.chart("upgrade", append(flags, "--reuse-values")...)...)
}

// start waits for the pods of an installation, and starts the traffic.
func (j *job) start(workload string, replicas int) {
	j.t.Helper()
	j.awaitRollout(workload, replicas)
	j.traffic = j.startTraffic(j.name+"-orders", j.name+"-totals")
}

// startReaders reads the view through its Service, once each pod has the row.
func (j *job) startReaders() (stop func()) {
	const row = ":8470/api/v1/views/totals/c0"
	service := "orders-weir-views." + j.name + ".svc.cluster.local"
	hosts := []string{service}
	for _, p := range j.pods() {
		hosts = append(hosts, p.Status.PodIP)
	}
	for _, host := range hosts {
		j.until("the row at "+host, func() error {
			var reply struct{ Row *total }
			err := send(j.client(false), http.MethodGet, "http://"+host+row, readToken, "", &reply)
			if err == nil && reply.Row == nil {
				err = fmt.Errorf("%s has no row", host)
			}
			return err
		})
	}
	return j.readView("http://" + service + row)
}

// awaitWorkers waits until each pod is ready for a roll, and the job runs subtasks on all of them.
func (n *namespace) awaitWorkers() {
	n.t.Helper()
	pods, client := n.pods(), n.client(false)
	for _, p := range pods {
		n.until("a job of all pods at "+p.Metadata.Name, func() error {
			var status struct{ Members []struct{ Role string } }
			url := "http://" + p.Status.PodIP + ":8470"
			if err := send(client, http.MethodGet, url+"/api/v1/job", "", "", &status); err != nil {
				return err
			}
			workers := 0
			for _, m := range status.Members {
				if m.Role != "spare" {
					workers++
				}
			}
			if workers != len(pods) {
				return fmt.Errorf("the members are %+v", status.Members)
			}
			return send(client, http.MethodGet, url+"/readyz", "", "", nil)
		})
	}
}

// awaitStall waits until a Deployment has its three ready pods, and a fourth that runs and is not ready.
func (n *namespace) awaitStall() (ready []pod) {
	n.t.Helper()
	n.until("a stalled roll", func() error {
		pods, running := n.pods(), 0
		ready = nil
		for _, p := range pods {
			if p.isReady() {
				ready = append(ready, p)
			}
			if s := p.Status.ContainerStatuses; len(s) > 0 && s[0].State.Running != nil {
				running++
			}
		}
		if len(pods) != 4 || running != 4 || len(ready) != 3 {
			return fmt.Errorf("of %d pods, %d run and %d are ready", len(pods), running, len(ready))
		}
		return nil
	})
	return ready
}

// replaceInStall deletes a pod that runs the job while a roll is stalled. Its replacement must start.
func (n *namespace) replaceInStall() {
	n.t.Helper()
	n.kubectl("delete", "pod", n.awaitStall()[0].Metadata.Name)
	n.awaitStall()
}
