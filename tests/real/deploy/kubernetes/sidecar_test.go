//go:build deploy && linux

package kubernetes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/programs"
	"github.com/weirstream/weir/tests/servicetest"
)

// serveShop is the service of testdata/shop.yaml. The fee of an order is its amount.
func serveShop() error {
	var broken atomic.Bool
	mux := http.NewServeMux()
	mux.Handle("/fee", servicetest.Service{Func: func(in *servicetest.Invocation) error {
		var arguments struct{ Amount int }
		err := json.Unmarshal(in.Event.Value, &arguments)
		in.Results = []servicetest.Result{{Value: arguments.Amount}}
		return err
	}})
	mux.HandleFunc("/fees/{customer}", func(w http.ResponseWriter, r *http.Request) {
		var reply json.RawMessage
		url := "http://127.0.0.1:8470/api/v1/views/fees/" + r.PathValue("customer")
		if err := send(http.DefaultClient, http.MethodGet, url, "", "", &reply); err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		fmt.Fprint(w, string(reply))
	})
	mux.HandleFunc("POST /break", func(http.ResponseWriter, *http.Request) { broken.Store(true) })
	mux.HandleFunc("/healthz", func(w http.ResponseWriter, _ *http.Request) {
		if broken.Load() {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
	return http.ListenAndServe(":8080", mux)
}

// testSidecar follows the manual, rolls the Deployment, and lets the service fail its liveness probe.
func testSidecar(n *namespace) {
	const shop = "deployments/shop"
	n.kubectl("create", "--filename", "testdata/shop.yaml")
	n.awaitRollout(shop, 3)

	s, examples := n.shell(), testrun.File("deploy/kubernetes")
	s.save("job.sql", strings.Replace(read(n.t, examples, "job.sql"), "kafka:9092", broker, 1))
	s.save("sidecar.yaml", strings.Replace(read(n.t, examples, "sidecar.yaml"), "WEIR_IMAGE", weirImage, 1))
	s.follow("GitOps", 0)
	// A warning would report an unknown field, or a violation of the Pod Security Standard.
	if out := s.follow("Beside a service", 0); strings.Contains(out, "Warning") {
		n.t.Error(out)
	}
	traffic := n.startTraffic("shop-orders", "shop-fees")
	for range 3 {
		n.awaitRollout(shop, 3)
		n.wantSpread()
		n.kubectl("rollout", "restart", shop)
	}
	n.awaitRollout(shop, 3)
	n.wantSpread()
	n.awaitWorkers()
	n.t.Logf("three rolls: the results paused for at most %v", traffic.longestPause())

	service := "http://" + n.pods()[0].Status.PodIP + ":8080"
	var reply struct{ Row total }
	err := send(n.client(false), http.MethodGet, service+"/fees/c0", "", "", &reply)
	if err != nil || reply.Row.Orders == 0 || !reply.Row.isRight() {
		n.t.Errorf("the service has read %+v: %v", reply.Row, err)
	}
	n.breakService(service)
	traffic.finish()
}

// breakService checks that the service restarts long before Weir's shutdown_timeout, and alone.
func (n *namespace) breakService(service string) {
	client, began := n.client(false), time.Now()
	if err := send(client, http.MethodPost, service+"/break", "", "", nil); err != nil {
		n.t.Fatal(err)
	}
	programs.Wait{Patience: 15 * time.Second}.Until(n.t, "the restart of the service", func() error {
		return send(client, http.MethodGet, service+"/healthz", "", "", nil)
	})
	n.t.Logf("the service was back %v after its fault", time.Since(began).Round(100*time.Millisecond))
	n.awaitWorkers()
	n.until("the count of restarts", func() error {
		status := n.pods()[0].Status
		if status.ContainerStatuses[0].RestartCount != 1 || status.InitContainerStatuses[0].RestartCount != 0 {
			return fmt.Errorf("%+v", status)
		}
		return nil
	})
}
