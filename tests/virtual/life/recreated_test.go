package life

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/process"
)

// recreatedScript has a declared view, and an upsert topic that is a view without a declaration.
const recreatedScript = `SET 'table.exec.state.ttl' = '0';
CREATE TABLE clicks (visitor INT, n INT) WITH ('connector' = 'kafka', 'topic' = 'clicks', 'format' = 'json');
CREATE MATERIALIZED VIEW sums WITH ('topic' = 'sums') AS SELECT visitor, SUM(n) AS n FROM clicks GROUP BY visitor;
CREATE TABLE large (visitor INT PRIMARY KEY NOT ENFORCED, n INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'large', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO large SELECT visitor, MAX(n) FROM clicks GROUP BY visitor HAVING MAX(n) > 10;`

func TestAViewOnARecreatedTopicGetsItsRowsFromTheState(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBroker(t)
		b.CreateExactTopic("clicks", 1)
		b.CreateExactTopic("sums", 2, "cleanup.policy=compact")
		b.CreateExactTopic("large", 2, "cleanup.policy=compact")
		d := newDeployment(t, b.Brokers()[0], 1)
		i, file := d.instances[0], filepath.Join(d.dir, "job.sql")
		must(t, os.WriteFile(file, []byte(d.settings+recreatedScript), 0o600))
		start := func(flags ...string) {
			args := append([]string{"run", file, "--state-dir", d.stateDir(i)}, i.flags...)
			i.running = process.Start(t, d.log, append(args, flags...)...)
		}
		click := func(visitor, n int) {
			value := fmt.Appendf(nil, `{"visitor":%d,"n":%d}`, visitor, n)
			must(t, b.client.ProduceSync(t.Context(), &kgo.Record{Topic: "clicks", Value: value}).FirstErr())
		}

		for visitor := 1; visitor <= 3; visitor++ {
			click(visitor, 10*visitor)
		}
		start()
		d.awaitRows("sums", map[int]int{1: 10, 2: 20, 3: 30})
		d.stop(i)
		for _, topic := range []string{"sums", "large"} {
			b.Endpoint.DeleteTopic(topic)
			b.CreateExactTopic(topic, 2, "cleanup.policy=compact")
		}

		click(3, 40)
		start("--accept-loss=sums,large")
		d.awaitRows("sums", map[int]int{1: 10, 2: 20, 3: 70})
		d.awaitRows("large", map[int]int{2: 20, 3: 40})
		d.stop(i)

		written := len(b.ReadCommitted("sums"))
		click(1, 1)
		start("--accept-loss=sums,large")
		d.awaitRows("sums", map[int]int{1: 11, 2: 20, 3: 70})
		if got := len(b.ReadCommitted("sums")) - written; got != 1 {
			t.Errorf("the next start has written %d records for one click", got)
		}
	})
}

// awaitRows waits until a view has the given n for each visitor.
func (d *deployment) awaitRows(view string, want map[int]int) {
	d.t.Helper()
	d.await(func() error {
		var reply struct{ Rows []struct{ Visitor, N int } }
		must(d.t, json.Unmarshal(d.get(d.instances[0], "/api/v1/views/"+view), &reply))
		got := map[int]int{}
		for _, r := range reply.Rows {
			got[r.Visitor] = r.N
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("view %s has the rows %v, want %v", view, got, want)
		}
		return nil
	})
}
