package interfaces

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/released/interfaces/internal/probe"
)

// removals are edits of what the working tree prints and serves, each with the finding that it must give.
var removals = []struct{ old, edited, finding string }{
	{"--take-over", "--replace", "flag weir run --take-over"},
	{"-w, --watch", "    --watch", "shorthand weir status -w for --watch"},
	{"recover\t", "", "command weir cluster recover"},
	{"kafka.client_id", "kafka.client", "setting kafka.client_id"},
	{`"every_update"`, `"each"`, "value .operators.*.emit = every_update"},
	{`"GET /healthz"`, `"GET /livez"`, "route GET /healthz returns 200"},
	{"last_retry", "retry", "field GET /api/v1/job .last_retry"},
	{"weir_memory_limit_bytes", "weir_limit_bytes", "metric weir_memory_limit_bytes gauge"},
	{"weir_restarts_total{cause", "weir_restarts_total{why", "label weir_restarts_total cause=kafka"},
	{`\"origin\"`, `\"source\"`, "field GET /api/v1/dead-letters .dead_letters[].origin"},
	{"GET /api/v1/savepoints", "GET /api/v1/saved", "route GET /api/v1/savepoints returns 200"},
	{`\"outcome\"`, `\"result\"`, "field POST /api/v1/handover .outcome"},
	{`"max_per_key"`, `"limit"`, "key .operators.*.join.max_per_key"},
	{`\"position\"`, `\"place\"`, "field GET /api/v1/sinks/x/records .records[].position"},
	{"--repartition", "--spread", "flag weir produce --repartition"},
	{`\"script\"`, `\"sql\"`, "field GET /api/v1/script .script"},
	{"--in-job", "--in-place", "flag weir rebuild --in-job"},
	{"weir_view_streams", "weir_view_followers", "metric weir_view_streams gauge"},
	{"table_behind", "behind", "label weir_operator_notices_total cause=table_behind"},
	{"/healthz?views=1", "/healthz?tables=1", "route GET /healthz?views=1 returns 503"},
}

func TestRemovalsAreFound(t *testing.T) {
	var pairs []string
	for _, removal := range removals {
		pairs = append(pairs, removal.old, removal.edited)
	}
	edit := strings.NewReplacer(pairs...).Replace

	text, err := json.Marshal(probeWorkingTree(t))
	must(t, err)
	var probed probe.Result
	must(t, json.Unmarshal([]byte(edit(string(text))), &probed))
	run := func(t *testing.T, args ...string) []byte { return []byte(edit(string(workingTree(t, args...)))) }
	findings := recorded(t, namesFile).missingFrom(observe(t, run, &probed))

	for _, removal := range removals {
		if !slices.Contains(findings, removal.finding+": removed") {
			t.Errorf("the comparison misses the removal of %s", removal.finding)
		}
	}
}
