package timers

import (
	"slices"
	"testing"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/topology"
)

// weir verify ignores a volatile exception, and would take a row that was not yet due for a lost one.
func TestTimersOnTheWallClockPutAReplayInDoubt(t *testing.T) {
	const call = `CREATE FUNCTION f(input TABLE) RETURNS TABLE (a INT) WITH ('url' = 'http://127.0.0.1:1/');
		INSERT INTO results SELECT who, a, a, NULL FROM f(TABLE clicks PARTITION BY who`
	verbs, err := weir.Verbs()
	must(t, err)
	for query, want := range map[string]bool{
		delayed: true, call + ");": true, delayedInEventTime: false, call + ", DESCRIPTOR(ts));": false,
	} {
		c, err := config.ParseWith("job.sql", []byte(clicks+query), verbs)
		must(t, err)
		exceptions := slices.DeleteFunc(topology.ReplayExceptions(c.Graph, c.Spec), topology.Exception.IsVolatile)
		if want != (len(exceptions) > 0) {
			t.Errorf("the exceptions are %v for\n%s", exceptions, query)
		}
	}
}
