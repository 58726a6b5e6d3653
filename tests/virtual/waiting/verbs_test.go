package waiting

import (
	"strings"
	"testing"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/virtual"
)

const pipelineHead = `version: 1
job: job
parallelism: 2
kafka: {brokers: [BROKERS]}
state: {dir: DIR/state}
checkpoint: {store: "file://DIR/store"}
`

// doubling returns a pipeline in which step doubles x. The note changes the rows before and behind it.
func doubling(step, note string) string {
	return pipelineHead + strings.NewReplacer("STEP", step, "NOTE", note).Replace(`
sources:
  asks: {topic: asks, format: json}
operators:
  arguments: {from: asks, map: {x: x, NOTE: note}}
  doubled: {from: arguments, STEP}
  rows: {from: doubled, map: {id: "int(value / 2)", y: value, note: "'NOTE'"}}
sinks:
  answers: {from: rows, topic: answers}
  copies: {from: asks, topic: copies}
`)
}

// process is the function for the verb of that name.
func (f *function) process(c *weir.Context[int, int64], e weir.Event[struct{ X int64 }]) error {
	if e.Value.X >= f.limit.Load() {
		return weir.Retry
	}
	c.Emit(2 * e.Value.X)
	return nil
}

func TestTheRecordsOfCallAndProcessAreReadAgainAfterEachOfTwoEdits(t *testing.T) {
	for name, step := range map[string]string{
		"call":          `call: {url: "URL"}`,
		"keyed call":    `key: "x % 2", call: {url: "URL"}`,
		"process":       `process: double`,
		"keyed process": `key: "x % 2", process: double`,
	} {
		virtual.Subtest(t, name, func(t *testing.T) {
			j := newJob(t)
			verbs, err := weir.Verbs(weir.WithFunc("double", j.function.process))
			must(t, err)
			j.verbs = verbs
			j.function.limit.Store(stuckAt)
			j.produce(total, false)

			j.load("job.yaml", doubling(step, "old"))
			j.start()
			j.awaitOutage()
			j.stop()

			j.load("job.yaml", doubling(step, "interim"))
			j.start()
			j.awaitOutage()
			j.kill()

			j.load("job.yaml", doubling(step, "new"))
			j.settings.Subtasks = 3
			j.start()
			j.await("the start", func(s jobstatus.Status) bool { return s.State == jobstatus.Running })
			j.kill()

			j.finish()
			wantEachOnce(t, answersOf(t, j.kafka.ReadCommitted("copies")), total, partitions)
		})
	}
}
