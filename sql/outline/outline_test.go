package outline

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/sql/syntax"
)

func TestWhatStaysVisible(t *testing.T) {
	const script = `SET pipeline.name=shop; -- a comment
CREATE TABLE t (s STRING COMMENT 'text') /* two
lines */ WITH ('connector' = 'jdbc', 'url' = '${URL}', 'password' = 'a
b');
EXECUTE STATEMENT SET BEGIN
  INSERT INTO t SELECT/**/s FROM u WHERE s = 'x' AND d > DATE '2026-01-02' - INTERVAL '1' DAY;
END -- the end`
	const insert = `INSERT INTO t SELECT s FROM u WHERE s = '…' AND d > DATE '2026-01-02' - INTERVAL '1' DAY;`
	const want = `SET pipeline.name=shop;
CREATE TABLE t (s STRING COMMENT '…')
 WITH ('connector' = 'jdbc', 'url' = '${URL}', 'password' = '…'
);
EXECUTE STATEMENT SET BEGIN
  ` + insert + `
END`

	got := Of("job.yaml", 11, script, nil)
	if got.SQL != want {
		t.Errorf("got:\n%s", got.SQL)
	}
	if s := got.Statements[3]; s.SQL != insert || s.Line != 16 || s.Kind != "insert" || s.Name != "t" {
		t.Errorf("got %+v", s)
	}
}

func TestSignedIntervalsStayVisible(t *testing.T) {
	const start = "SELECT ts + INTERVAL -'5' SECOND, ts - INTERVAL + '1' DAY, date - "
	if got := Of("job.sql", 1, start+"'1234' FROM t", nil).SQL; got != start+"'…' FROM t" {
		t.Errorf("got %s", got)
	}
}

// In these statements, ? stands for a string with a secret, and ~ for a space or a comment.
var statementsWithSecrets = []string{
	"SET~'weir.kafka.sasl.password'~=~?",
	"SET weir.http.token=hunter2",
	`SET weir.http.token = a'hunter2"b--hunter2`,
	"SET 'pipeline.name' = '${NAME:-hunter2}'",
	"ADD~JAR~?",
	"CREATE DATABASE IF NOT EXISTS d COMMENT ?",
	"CREATE TABLE t~(s STRING COMMENT ?, d DATE COMMENT ?)~WITH~(~'properties.sasl.jaas.config'~=~?,~'new'=?)",
	"CREATE TABLE t WITH ('topic' = 'http://ann:hunter2@host', 'properties.password=hunter2' = ?) LIKE u",
	"ALTER TABLE t SET~('url'~=~?)",
	"CREATE FUNCTION IF NOT EXISTS f(x STRING) RETURNS STRING WITH ('url' = ?,~'headers.Authorization' = ?)",
	"CREATE VIEW `it's` COMMENT ? AS SELECT~SHA256(?~||~s)~FROM t WHERE 'topic' = ? OR ? = s",
	"INSERT INTO t SELECT /*+ OPTIONS('password'~=~?) */ s FROM u WHERE s IN (?,~?)",
	"SELECT /*+ hunter2(hunter2), x(\"hunter2\") */ s FROM u",
	"SHOW TIME~?",
}

func TestNoSecretIsShown(t *testing.T) {
	choices := map[rune][]string{
		'?': {
			`'hunter2'`, `'a''hunter2'''`, "'a;\nhunter2'", `'-- hunter2'`, `'*/ hunter2 /*'`, `'${A}hunter2'`,
			`'Module required password="hunter2";'`, `'jdbc:postgresql://ann:hunter2@host/é'`, `'hunter2\'`,
		},
		'~': {" ", "\n\t", " -- it's hunter2;\n", " /* hunter2\n'hunter2 */ ", " /*/ hunter2 -- */"},
	}

	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		pick := func(list []string) string { return list[random.IntN(len(list))] }

		var script strings.Builder
		for range 4 {
			for _, r := range "~" + pick(statementsWithSecrets) + ";" {
				if choices[r] == nil {
					script.WriteRune(r)
				} else {
					script.WriteString(pick(choices[r]))
				}
			}
		}

		got := Of("job.sql", 1, syntax.Source(script.String()+" -- hunter2"), nil)
		if got == nil {
			t.Fatalf("seed %d: a syntax error in:\n%s", seed, &script)
		}
		answer, err := json.Marshal(got)
		if err != nil || strings.Contains(string(answer), "hunter") {
			t.Fatalf("seed %d: %s, %v", seed, answer, err)
		}
		if len(got.Statements) != 4 || strings.Count(got.SQL, "\n") != strings.Count(script.String(), "\n") {
			t.Fatalf("seed %d: the statements or the lines differ:\n%s\n%s", seed, &script, got.SQL)
		}
	}
}
