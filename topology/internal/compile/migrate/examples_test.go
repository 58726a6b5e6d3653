package migrate_test

import (
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/internal/compile/migrate"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/rules"
)

const examples = "testdata/rules"

// An example is a pipeline in which - marks the lines that an edit removes, and + those that it
// adds. Its command is sql or yaml. These arguments describe the restart:
//
//	dropping=STEP     --drop-state names the step
//	in-flight         the checkpoint has in-flight records
//	recomputing=STEP  a backfill has yet to finish the step
//	unconverted=STEP  --drop-state has declined the conversion of the step
//	schemas           the schemas are loaded
//	version=N         the checkpoint has that plan version
func TestEachExampleBreaksItsRule(t *testing.T) {
	datadriven.Walk(t, examples, func(t *testing.T, path string) {
		var broken []decision.Rule
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			edited := compile(t, d, '+').Blueprint()
			var out strings.Builder
			for _, step := range migrate.Compare(storedPlan(t, d), edited, func(string) bool { return false }) {
				broken = append(broken, step.History.Broken...)
				describe(&out, &step)
			}
			return out.String()
		})

		if rule := decision.Rule(filepath.Base(path)); !slices.Contains(broken, rule) {
			t.Errorf("the example must break %s, but it breaks %v", rule, broken)
		}
	})
}

func TestEachRuleHasAnExample(t *testing.T) {
	names := ruleConstants(t)
	for _, set := range []any{&rules.OnStep{}, &rules.OnInputs{}} {
		for method := range reflect.TypeOf(set).Methods() {
			names = append(names, method.Name)
		}
	}

	files, err := os.ReadDir(examples)
	must(t, err)
	for _, name := range names {
		if !slices.ContainsFunc(files, func(f fs.DirEntry) bool { return f.Name() == name }) {
			t.Errorf("write an edit that breaks the rule to %s/%s", examples, name)
		}
	}
	if len(files) != len(names) {
		t.Errorf("there are %d examples for %d rules", len(files), len(names))
	}
}

// ruleConstants returns the values of the constants of type decision.Rule in all phases.
func ruleConstants(t *testing.T) (names []string) {
	declaration := regexp.MustCompile(`decision\.Rule += "(\w+)"`)
	files, err := filepath.Glob("*/*.go")
	must(t, err)
	for _, file := range files {
		source, err := os.ReadFile(file)
		must(t, err)
		for _, found := range declaration.FindAllSubmatch(source, -1) {
			names = append(names, string(found[1]))
		}
	}
	return names
}

// compile returns the graph of the lines that have the given mark, or none.
func compile(t *testing.T, d *datadriven.TestData, mark byte) *topology.Graph {
	text := "version: 1\njob: example\n"
	if d.Cmd == "sql" {
		text = "SET 'pipeline.name' = 'example';\n"
	}
	for line := range strings.Lines(d.Input) {
		if line[0] == mark {
			text += " " + line[1:]
		} else if line[0] != '-' && line[0] != '+' {
			text += line
		}
	}

	c, err := config.Parse("example."+d.Cmd, []byte(text), nil)
	must(t, err)
	if d.HasArg("schemas") {
		t.Cleanup(c.CloseSchemas)
		must(t, c.LoadSchemas(t.Context(), slog.New(slog.DiscardHandler)))
	}
	return c.Graph
}

// storedPlan returns the plan in a checkpoint of the job before the edit.
func storedPlan(t *testing.T, d *datadriven.TestData) *topology.Blueprint {
	graph, partitions := compile(t, d, '-'), topology.Partitions{}
	for _, topic := range slices.Concat(graph.Topics()) {
		partitions[topic] = 1
	}
	plan, err := topology.NewPlan(graph, partitions, 1)
	must(t, err)
	plan.ChooseFeatures(nil, func(topology.StateFeature) bool { return true })
	text := plan.Blueprint().Text()
	if arg, given := d.Arg("version"); given {
		text = regexp.MustCompile(`"plan_version":\d+`).ReplaceAllString(text, `"plan_version":`+arg.Vals[0])
	}
	stored, err := topology.ParseBlueprint([]byte(text))
	must(t, err)

	for _, arg := range d.CmdArgs {
		switch arg.Key {
		case "version", "schemas":
		case "in-flight":
			stored.InFlight = true
		case "recomputing":
			stored.Backfill = &backfill.Work{Version: backfill.Version, Readers: arg.Vals}
		case "dropping":
			stored.Dropping = arg.Vals
		case "unconverted":
			stored.Unconverted = arg.Vals
		default:
			d.Fatalf(t, "unknown argument %s", arg.Key)
		}
	}
	return stored
}

// describe prints the rules that a step breaks, its changes and its actions.
func describe(out *strings.Builder, step *decision.Transition) {
	if step.History.Broken == nil {
		return
	}

	fmt.Fprintf(out, "%s breaks %v\n", step.Name(), step.History.Broken)
	for _, c := range step.Changes {
		fmt.Fprintf(out, "  %s\n", c)
	}
	var actions []string
	for _, a := range step.Actions {
		actions = append(actions, reflect.Indirect(reflect.ValueOf(a)).Type().Name())
	}
	if actions != nil {
		slices.Sort(actions)
		fmt.Fprintf(out, "  actions: %s\n", strings.Join(actions, ", "))
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
