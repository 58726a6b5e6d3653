// Package kubernetes tests the Helm chart and the sidecar patch in deploy. The tests have the build
// tag deploy; make kubernetes-test runs them.
//
// TestKubernetes starts the cluster of tests/kube/cluster.sh, which has real kubelets and needs
// root. The other tests only render the chart.
package kubernetes
