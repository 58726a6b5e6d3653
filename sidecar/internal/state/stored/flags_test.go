package stored

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

func TestDropStateTakesTheNameOfAView(t *testing.T) {
	const script = `SET 'pipeline.name' = 'job';
CREATE TABLE orders (shop STRING, amount INT) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json',
  'properties.bootstrap.servers' = '127.0.0.1:1');
CREATE TABLE shops (shop STRING PRIMARY KEY NOT ENFORCED, n INT) WITH ('connector' = 'upsert-kafka', 'topic' = 'shops',
  'key.format' = 'json', 'value.format' = 'json', 'properties.bootstrap.servers' = '127.0.0.1:1');
CREATE VIEW totals AS SELECT shop, SUM(amount) AS n FROM orders GROUP BY shop;
INSERT INTO shops SELECT * FROM totals;`
	load := func(text string) *settings.Settings {
		c, err := config.Parse("job.sql", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		return &settings.Settings{Graph: c.Graph, Logger: slog.New(slog.DiscardHandler)}
	}
	from := Checkpoint{&checkpoint.Manifest{
		Plan:   load(script).Graph.Blueprint().Text(),
		States: []record.StateHandle{{Operator: "totals-group", KeyGroups: []record.KeyGroup{0}, Blobs: []record.Blob{{}}}},
	}}

	for name, allowed := range map[string]bool{"totals": true, "totals-group": true, "shops": false, "orders": false} {
		s := load(strings.Replace(script, "SUM", "MAX", 1))
		s.Restore.DropState = []string{name}
		list, err := Transitions(s, from)
		if err != nil {
			t.Fatal(err)
		}

		loss, refused := errors.AsType[*failure.StateLossError](CheckLoss(s, from, list))
		if refused == allowed {
			t.Errorf("--drop-state=%s: refused is %v", name, refused)
		}
		if refused && (loss.Option() != "--drop-state=totals" ||
			!strings.Contains(loss.Error(), "column n in the GROUP BY of totals")) {
			t.Errorf("the option is %s, and the error is: %v", loss.Option(), loss)
		}
	}
}
