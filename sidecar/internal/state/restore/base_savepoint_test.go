package restore

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

func TestTheOfferOfAReplayWarnsOfStatements(t *testing.T) {
	const script = `SET 'pipeline.name' = 'bank';
CREATE TABLE payments (id INT, n INT) WITH ('connector' = 'kafka', 'topic' = 'payments', 'format' = 'json');
CREATE TABLE db (id INT PRIMARY KEY, n INT)
  WITH ('connector' = 'jdbc', 'url' = 'postgres://db.invalid/bank', 'table-name' = 'accounts');
INSERT INTO db SELECT id, n FROM payments `
	for clause, warns := range map[string]bool{"": false, "ON CONFLICT (id) DO UPDATE SET n = db.n + EXCLUDED.n": true} {
		conf, err := config.Parse("job.sql", []byte(script+clause), nil)
		if err != nil {
			t.Fatal(err)
		}
		last := &checkpoint.Manifest{Checkpoint: 9, Positions: []record.Position{{Topic: "payments", Offset: 5}}}
		saved := &checkpoint.Saved{Savepoint: &checkpoint.Savepoint{Name: "nightly", Checkpoint: 2}}

		err = savepointFlag{settings: &settings.Settings{Graph: conf.Graph}}.newerResults(last, saved)
		if err == nil || strings.Contains(err.Error(), `table "accounts" runs again`) != warns {
			t.Errorf("%q: got %v", clause, err)
		}
	}
}
