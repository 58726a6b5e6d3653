package interfaces

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/released/interfaces/internal/probe"
)

// observe collects everything that Weir shows to a user without a broker.
func observe(t *testing.T, run program, probed *probe.Result) surface {
	s := surface{}
	s.addCommand(t, run)
	s.addSettings(t, run)
	s.addSchema(probed.Schema, probed.Schema, "")
	for name, document := range probed.Documents {
		s.addJSON(t, name, document)
	}
	for route, r := range probed.Responses {
		s.add("route %s returns %d", route, r.Status)
		if r.Type == "application/json" {
			s.addJSON(t, route, []byte(r.Body))
		}
	}
	s.addMetrics(probed.Responses["GET /metrics"].Body)
	return s
}

// probeWorkingTree runs the probe with the cause of each notice, which is the label of a metric.
func probeWorkingTree(t *testing.T) *probe.Result {
	var causes []string
	for _, m := range regexp.MustCompile(`\w: +"(\w+)"`).FindAllStringSubmatch(
		readFile(t, root, "internal/report/notice/cause.go"), -1) {
		causes = append(causes, m[1])
	}
	result, err := probe.Run(t.Context(), causes)
	must(t, err)
	return result
}

func TestCommandsSettingsAndRoutesAreKept(t *testing.T) {
	current := observe(t, workingTree, probeWorkingTree(t))
	requireKept(t, namesFile, current)

	// Otherwise the next recording would lack that metric.
	t.Run("the probe sees every documented metric", func(t *testing.T) {
		current.requireMetrics(t, page(t, "metrics.md"))
	})
}

// requireMetrics fails the test if s lacks a metric of a reference page.
func (s surface) requireMetrics(t *testing.T, page string) {
	rows := regexp.MustCompile("(?m)^\\| `(weir_\\w+)` \\| (\\w+) ").FindAllStringSubmatch(page, -1)
	if len(rows) == 0 {
		t.Fatal("the reference lists no metric")
	}
	for _, row := range rows {
		if !s["metric "+row[1]+" "+row[2]] {
			t.Errorf("%s is not observed; make internal/probe set what it needs", row[1])
		}
	}
}

// TestJSONTagsAreKept covers the fields that commands print only in rare cases, such as a
// damaged checkpoint. It is a weak check, because it accepts the name in any struct of the program.
// This test's binary contains the program, and has no JSON tags of its own.
func TestJSONTagsAreKept(t *testing.T) {
	if *update {
		writeFile(t, recordedPath(tagsFile), tagsOfCommands(t).text())
	}

	path, err := os.Executable()
	must(t, err)
	binary, err := os.ReadFile(path)
	must(t, err)
	current := surface{}
	current.addJSONTags(binary)
	reject(t, recorded(t, tagsFile).missingFrom(current))
}

// tagsOfCommands returns the JSON tags in the source of the commands.
func tagsOfCommands(t *testing.T) surface {
	s := surface{}
	for _, name := range glob(t, commands, "*.go") {
		if !strings.HasSuffix(name, "_test.go") {
			s.addJSONTags([]byte(readFile(t, commands, name)))
		}
	}
	return s
}

func (s surface) addJSONTags(text []byte) {
	name := regexp.MustCompile(`^(\w+)[,"]`)
	for _, rest := range bytes.Split(text, []byte(`json:"`))[1:] {
		if m := name.FindSubmatch(rest); m != nil {
			s.add("JSON tag %s", m[1])
		}
	}
}
