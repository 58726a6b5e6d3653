//go:build deploy && linux

package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/tests/history"
	"github.com/weirstream/weir/tests/programs"
)

// TestMain also serves as the program of the image shop.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "shop" {
		fmt.Fprintln(os.Stderr, serveShop())
		os.Exit(1)
	}
	m.Run()
}

// TestKubernetes runs each scenario in a namespace of its own on one cluster.
func TestKubernetes(t *testing.T) {
	weir := programs.BuildWeir(t)
	images := map[string]string{
		"weir:new": weir, "weir:released": must(history.Build(released))(t), "shop:test": must(os.Executable())(t),
	}
	c := startCluster(t)
	for name, program := range images {
		programs.Output(t, c.script("image", name, program))
	}
	if err := os.Symlink(weir, filepath.Join(c.dir, "bin/weir")); err != nil {
		t.Fatal(err)
	}

	// These scenarios disturb the nodes or Kafka, so nothing runs beside them.
	t.Run("readers", func(t *testing.T) { testReaders(c.namespace(t, "readers")) })
	t.Run("zones", func(t *testing.T) { testZones(c.namespace(t, "zones")) })

	for name, scenario := range map[string]func(*namespace){
		"manual":   testManual,
		"gitops":   testGitOps,
		"sidecar":  testSidecar,
		"single":   testSingle,
		"helm3":    testHelm3,
		"options":  testOptions,
		"refusals": testRefusals,

		"scaling-helm3": func(n *namespace) { testScaling(n, "helm-3") },
		"scaling-helm4": func(n *namespace) { testScaling(n, "helm", "--force-conflicts") },

		"released-single": func(n *namespace) { testReleased(n, statefulSet, 1, "mode=single") },
		"released-statefulset": func(n *namespace) {
			testReleased(n, statefulSet, 3, "mode=statefulset,store.url=kafka://"+n.name+"-weir-checkpoints")
		},
		"released-deployment": func(n *namespace) {
			testReleased(n, deployment, 3, "mode=deployment,store.url=kafka://"+n.name+"-weir-checkpoints")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario(c.namespace(t, name))
		})
	}
}
