package sql

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
)

func TestAFieldThatNoRecordHadIsReportedAtItsViewAndLine(t *testing.T) {
	o := load(t, "job.sql", keepsForever+`SET pipeline.name = shop;
CREATE TABLE s (k INT, tags ARRAY<INT>, note STRING) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = 'in');
CREATE TABLE stats (k INT PRIMARY KEY, n BIGINT) `+upserts+`'out');
INSERT INTO stats SELECT k, COUNT(note) + SUM(tag) FROM s CROSS JOIN UNNEST(tags) AS u(tag) GROUP BY k`)
	job, err := offline.Start(o)
	must(t, err)
	defer job.Close()
	must(t, send(t, job, "in", "", `{"k":1,"tags":[1]}`))

	warnings := o.Graph.UnseenFields()
	if len(warnings) != 1 || !strings.HasPrefix(warnings[0], "stats (line ") || !strings.Contains(warnings[0], "note") {
		t.Errorf("got %q", warnings)
	}
}
