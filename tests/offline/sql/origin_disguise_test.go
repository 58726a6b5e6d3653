package sql

import (
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/config"
)

const (
	sqlRules    = "optimizer:\n  sql_rules: 1\n"
	sqlSettings = "compiler: {follow_renames: true, keep_kafka_keys: true, trace_elements: true, " +
		"allow_no_sinks: true, share_operators: true, whole_lists: true}\n"
)

// spellings pairs what the lowering writes with another spelling.
var spellings = [][2]string{
	{`sql("`, `sql ( "/* again */ `}, {"top[0]", "top[ 0 ]"}, {"left.l_", "left .l_"}, {"right.r_", "right .r_"},
}

var disguisedName = regexp.MustCompile(`step_[0-9a-f]+_`)

// disguise hides from the file of an EXPLAIN that it came from SQL. It states the settings in place of
// sql_rules, and respells the expressions. With rename, the sources and operators get other names.
func disguise(t *testing.T, file string, rename bool) string {
	if !strings.Contains(file, sqlRules) {
		t.Fatal("no pipeline: ", file)
	}
	var root yaml.Node
	must(t, yaml.Unmarshal([]byte(strings.Replace(file, sqlRules, sqlSettings, 1)), &root))

	visitScalars(&root, nil, func(n *yaml.Node, path []string) {
		for _, pair := range spellings {
			if strings.Contains(n.Value, pair[0]) {
				n.Value = strings.ReplaceAll(n.Value, pair[0], pair[1])
				break // the later spellings are not valid inside SQL
			}
		}
		if rename && namesStep(path) {
			n.Value = "step_" + hex.EncodeToString([]byte(n.Value)) + "_"
		}
	})

	text, err := yaml.Marshal(&root)
	must(t, err)
	return string(text)
}

func namesStep(path []string) bool {
	switch len(path) {
	case 1:
		return path[0] == "sources" || path[0] == "operators"
	case 3:
		return path[2] == "from" || path[2] == "previously"
	}
	return len(path) == 4 && path[3] == "with"
}

// visitScalars visits each key with the path of its mapping, and each value with that of its key.
func visitScalars(n *yaml.Node, path []string, visit func(*yaml.Node, []string)) {
	if n.Kind == yaml.ScalarNode {
		visit(n, path)
	}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 1 {
			visitScalars(child, append(slices.Clone(path), n.Content[i-1].Value), visit)
		} else {
			visitScalars(child, path, visit)
		}
	}
}

// undisguise restores the names and the spellings in a text about a disguised pipeline.
func undisguise(text string) string {
	for _, pair := range spellings {
		text = strings.ReplaceAll(text, pair[1], pair[0])
	}
	text = strings.ReplaceAll(text, "/* again */ ", "") // descriptions rewrite a call that has guards

	return disguisedName.ReplaceAllStringFunc(text, func(name string) string {
		original, _ := hex.DecodeString(name[len("step_") : len(name)-1])
		return string(original)
	})
}

// pipelineForms is one pipeline in four forms.
type pipelineForms struct{ script, explained, respelled, renamed *config.Config }

func formsOf(t *testing.T, script string) pipelineForms {
	parse := func(name, text string) *config.Config {
		c, err := config.Parse(name, []byte(text), nil)
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		return c
	}

	file := ask(t, script+";\nEXPLAIN", nil, query.Options{Warn: quiet})
	return pipelineForms{
		parse("job.sql", script), parse("job.yaml", file),
		parse("job.yaml", disguise(t, file, false)), parse("job.yaml", disguise(t, file, true)),
	}
}
