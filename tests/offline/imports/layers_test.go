package imports

import (
	"go/ast"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// layers lists the groups of packages below some directories, the lowest first.
var layers = map[string][]string{
	"topology/internal/": {"eval", "runtime", "connect", "destinations", "verbs", "compile"},
	"sidecar/internal/":  {"instance", "topics", "monitor", "deliver", "state", "views", "run"},
	"sql/": {
		"syntax", "connector", "function", "expr", "bind", "eventtime", "tabledef", "sqlcolumns", "relation",
		"analysis", "check", "lower", "outline",
	},
}

func TestNoLayerImportsAHigherOne(t *testing.T) {
	for _, fault := range layerFaults(t, os.DirFS("../../..")) {
		t.Error(fault)
	}
}

func TestFaultsOfLayersAreFound(t *testing.T) {
	got := layerFaults(t, fstest.MapFS{
		"sidecar/internal/extra/a.go":        source("extra"),
		"topology/internal/compile/dag/a.go": source("dag", module+"topology/internal/eval/typed"),
		"topology/internal/eval/typed/a.go":  source("typed", module+"topology/internal/verbs/top"),
	})
	want := []string{
		"sidecar/internal/extra/a.go is in none of the layers instance, topics, monitor, deliver, state, views, run",
		"topology/internal/eval/typed/a.go imports topology/internal/verbs/top from a higher layer",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func layerFaults(t *testing.T, tree fs.FS) (faults []string) {
	err := walkSources(tree, func(name string, file *ast.File) {
		for root, groups := range layers {
			if !strings.HasPrefix(name, root) {
				continue
			}
			own := layerOf(root, name)
			if own < 0 {
				faults = append(faults, name+" is in none of the layers "+strings.Join(groups, ", "))
				continue
			}

			for _, spec := range file.Imports {
				imported := strings.TrimPrefix(strings.Trim(spec.Path.Value, `"`), module)
				if layerOf(root, imported) > own {
					faults = append(faults, name+" imports "+imported+" from a higher layer")
				}
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return faults
}

// layerOf returns the index of the layer of root that contains a path, or -1.
func layerOf(root, path string) int {
	return slices.IndexFunc(layers[root], func(group string) bool { return within(path, root+group) })
}
