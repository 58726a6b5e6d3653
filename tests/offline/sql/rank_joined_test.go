package sql

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/config"
)

func TestAJoinLimitsARowNumber(t *testing.T) {
	const start = `WITH k AS (SELECT * FROM (VALUES (1), (2)) AS v (id)),
		r AS (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY n DESC) AS rn
		  FROM (VALUES (1, 5), (1, 7), (1, 6)) AS v (id, n)) SELECT n FROM `
	for from, want := range map[string]string{
		"k LEFT JOIN r ON k.id = r.id AND r.rn = 1": `{"n":null}{"n":7}`,
		"r JOIN k ON k.id = r.id WHERE rn = 2":      `{"n":6}`,
		"r JOIN k ON k.id = r.id AND rn = 2":        `{"n":6}`,
		"r RIGHT JOIN k ON k.id = r.id AND rn = 1":  `{"n":null}{"n":7}`,
		"r FULL JOIN k ON k.id = r.id AND rn = 1":   "",
		"k RIGHT JOIN r ON k.id = r.id AND rn = 1":  "",
		"r LEFT JOIN k ON k.id = r.id AND rn = 1":   "",
	} {
		got := ask(t, start+from+" ORDER BY n NULLS FIRST", nil, query.Options{Final: true, JSON: true, Warn: quiet})
		refused := strings.Contains(got, "ROW_NUMBER without a limit")
		if refused != (want == "") || !refused && strings.ReplaceAll(got, "\n", "") != want {
			t.Errorf("%s gives %s", from, got)
		}
	}
}

func TestARefusedFilterByTheClockIsTheOnlyError(t *testing.T) {
	_, err := config.Parse("job.sql", []byte(cdcSettings+`
		CREATE TABLE a (k INT PRIMARY KEY, n INT, ts TIMESTAMP(3)) WITH ('topic' = 'a', `+cdcResults+`);
		CREATE TABLE b (n INT PRIMARY KEY, k INT) WITH ('topic' = 'b', `+cdcResults+`);
		INSERT INTO b SELECT n, k FROM a WHERE ts > NOW()`), nil)
	if err == nil || strings.Count(err.Error(), "job.sql:") != 1 || !strings.Contains(err.Error(), "now()") {
		t.Error(err)
	}
}
