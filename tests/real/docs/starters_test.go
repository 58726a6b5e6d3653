package docs

import (
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
)

// createStarter fails unless the checkpoints go to Kafka.
const createStarter = `
$ weir init $INIT
...
$ weir topics create $JOB --partitions 1 --replication-factor 1 | grep -c ' checkpoints '
1
`

// runStarter stops the job after its first result, and prints the log's warnings and errors.
const runStarter = `$ weir run $JOB 2>weir.log &
$ echo '{"page":"/a","user":"ann","status":200,"latency_ms":1}' | weir produce $JOB views
wrote 1 record to page-views
$ weir tail $JOB counts --follow --count 1
{..."views":1,...}
$ kill $! && wait $!
$ sed -n '/development broker/p; /level=INFO/!p' weir.log
`

func TestStartersNeedOnlyABroker(t *testing.T) {
	const quiet = runStarter + "... level=INFO ...development broker...\n"
	const warned = runStarter + "...\n... level=WARN ...has one replica...\n...\n"
	for name, c := range map[string]struct {
		init, job, commands string
		brokers             int
	}{
		"SQL":     {"job.sql", "job.sql", createStarter + quiet, 1},
		"YAML":    {"", "pipeline.yaml", createStarter + quiet, 1},
		"service": {"--lang go", "pipeline.yaml", createStarter, 1},
		"cluster": {"job.sql", "job.sql", createStarter + warned, 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			env := []string{
				"PATH=" + buildWeir(t) + ":" + os.Getenv("PATH"), "INIT=" + c.init, "JOB=" + c.job,
				"KAFKA=" + kafkatest.Fake(t, kfake.NumBrokers(c.brokers)).Brokers()[0],
				"WEIR__HTTP__LISTEN=" + ports.Free(t), "WEIR__STATE__DIR=" + t.TempDir(),
			}
			shell{dir: t.TempDir(), env: env}.check(t, parsePage("weir init", "```console"+c.commands+"```"))
		})
	}
}
