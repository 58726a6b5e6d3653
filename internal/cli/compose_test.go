package cli

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// composed is what matters of deploy/compose/docker-compose.yml here.
type composed struct {
	Services map[string]struct {
		Image       string
		Build       struct{ Target string }
		Command     []string
		Environment map[string]string
		Volumes     []string
		HealthCheck struct{ Test []string }
	}
}

// TestComposeFile runs what the instances in deploy/compose would run, as far as that goes without containers.
func TestComposeFile(t *testing.T) {
	folder := filepath.Join("..", "..", "deploy", "compose")
	text, err := os.ReadFile(filepath.Join(folder, "docker-compose.yml"))
	if err != nil {
		t.Fatal(err)
	}
	var file composed
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	dockerfile, err := os.ReadFile(filepath.Join(folder, "Dockerfile"))
	if err != nil {
		t.Fatal(err)
	}
	var ids []string
	for _, name := range slices.Sorted(maps.Keys(file.Services)) {
		s := file.Services[name]
		if target := s.Build.Target; target != "" && !strings.Contains(string(dockerfile), " AS "+target+"\n") {
			t.Errorf("%s is built as %s, which the Dockerfile does not have", name, target)
		}
		if s.Image != "weir" {
			continue
		}
		for key, value := range s.Environment {
			t.Setenv(key, value)
		}
		ids = append(ids, s.Environment["WEIR__CLUSTER__ID"])
		if !slices.Equal(s.Command, []string{"run", "/etc/weir/pipeline.yaml"}) || !slices.Contains(s.Volumes, "./pipeline.yaml:/etc/weir/pipeline.yaml:ro") {
			t.Errorf("%s runs %v with %v", name, s.Command, s.Volumes)
		}
		if status, _, errOut := weir(t, "validate", filepath.Join(folder, "pipeline.yaml")); status != exitFine {
			t.Errorf("%s: status %d, %s", name, status, errOut)
		}
		if check := s.HealthCheck.Test; len(check) < 3 || check[0] != "CMD" || check[1] != "/weir" {
			t.Errorf("%s is checked by %v", name, check)
		} else if status, _, _ := weir(t, slices.Concat(check[2:], []string{"--help"})...); status != exitFine {
			t.Errorf("%s is checked by a command that weir does not know: %v", name, check)
		}
	}
	if slices.Sort(ids); !slices.Equal(ids, []string{"weir-0", "weir-1", "weir-2"}) {
		t.Errorf("the instances are %v", ids)
	}
}
