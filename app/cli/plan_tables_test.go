package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPlanShowsTheTablesButNotTheirURL(t *testing.T) {
	const pipeline = `version: 1
job: j
kafka: {brokers: "127.0.0.1:1"}
sources:
  in: {topic: a, format: json}
sinks:
  out: {from: in, topic: b, postgres: {url: "postgres://u:HUSH@127.0.0.1:1/shop", table: t, key: [id], rejects: r}}
`
	file := filepath.Join(t.TempDir(), "p.yaml")
	if err := os.WriteFile(file, []byte(pipeline), 0o600); err != nil {
		t.Fatal(err)
	}
	for output, want := range map[string]string{
		"text":    `out: topic b -> upsert into table "t" by (id), rejects to "r"`,
		"mermaid": `n_topic_20b --> db_n_topic_20b[("upsert into table #quot;t#quot;`,
		"json":    `"table": "\"t\""`,
	} {
		_, out, errOut := weir(t, "plan", file, "--partitions", "a=1,b=1", "-o", output)
		if !strings.Contains(out, want) || strings.Contains(out+errOut, "HUSH") {
			t.Errorf("want %s and no password in\n%s%s", want, out, errOut)
		}
	}
}
