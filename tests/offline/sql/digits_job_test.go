package sql

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

// This file also compiles in the tree of release d4beb77.

// digitQueries give a time, a number that completes the key, and a value.
var digitQueries = map[string]string{
	"copied":   "SELECT t, 0, id FROM edits",
	"rekeyed":  "SELECT t, id, 0 FROM docs",
	"counted":  "SELECT t, 0, COUNT(*) FROM docs GROUP BY t",
	"summed":   "SELECT t, 0, SUM(id) FROM edits GROUP BY t",
	"newest":   "SELECT MAX(t), MOD(id, 3), COUNT(DISTINCT t) FROM docs GROUP BY MOD(id, 3)",
	"oldest":   "SELECT MIN(t), id, COUNT(DISTINCT t) FROM edits GROUP BY id",
	"by_key":   "SELECT s.t, d.id, s.id FROM docs d JOIN slots s ON d.t = s.t",
	"paired":   "SELECT d.t, d.id, COUNT(*) FROM docs d JOIN edits e ON d.t = e.t GROUP BY d.t, d.id",
	"by_range": "SELECT d.t, d.id, COUNT(*) FROM docs d JOIN slots s ON d.t < s.t GROUP BY d.t, d.id",
	"above":    "SELECT t, id, 0 FROM docs WHERE t > (SELECT MIN(t) FROM slots)",
	"ranked":   "SELECT t, id, 0 FROM docs ORDER BY t DESC, id LIMIT 4",
	"latest": "SELECT t, id, 0 FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY t DESC) AS r FROM edits) " +
		"WHERE r = 1",
}

// digitScript returns digitQueries for times of the given type.
func digitScript(typeName string) string {
	const upserts = " WITH ('connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json', 'topic' = '"
	script := `SET 'pipeline.name' = 'digits';
		CREATE TABLE edits (id INT, t @) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = 'edits');
		CREATE TABLE docs (id INT PRIMARY KEY, t @)` + upserts + `docs');
		CREATE TABLE slots (id INT, t @ PRIMARY KEY)` + upserts + `slots');`
	for _, name := range slices.Sorted(maps.Keys(digitQueries)) {
		script += fmt.Sprintf("CREATE TABLE %s (t @, k BIGINT, n BIGINT, PRIMARY KEY (t, k))%s%[1]s');\n"+
			"INSERT INTO %[1]s %[3]s;\n", name, upserts, digitQueries[name])
	}
	return strings.ReplaceAll(script, "@", typeName)
}

// digitInput is a sequence of changes whose times differ in the digit after one of its prefixes.
type digitInput []string

// feed appends some changes. No time ends with a zero, so a sink writes it as it is.
func (in digitInput) feed(t *testing.T, job *offline.Job, from, to uint64) {
	for i := from; i < to; i++ {
		random := rand.New(rand.NewPCG(i, 1))
		id, at := random.IntN(9), fmt.Sprint(in[random.IntN(len(in))], 1+random.IntN(3))
		topic := []string{"edits", "docs", "slots"}[i%3]
		r := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: fmt.Appendf(nil, `{"id":%d,"t":%q}`, id, at)}
		if topic == "slots" {
			r.Key = fmt.Appendf(nil, `{"t":%q}`, at)
		}
		if topic != "edits" && random.IntN(5) == 0 {
			r.Value = nil
		}
		_, err := job.Append(topic, r)
		must(t, err)
	}
}

// digitRows applies the output of a job to a copy of rows, which are by topic and key.
func digitRows(job *offline.Job, earlier map[string]string) map[string]string {
	rows := maps.Collect(maps.All(earlier))
	for topic := range digitQueries {
		for _, r := range job.Output(topic) {
			rows[topic+" "+string(r.Key)] = string(r.Value)
		}
	}
	maps.DeleteFunc(rows, func(_, value string) bool { return value == "" })
	return rows
}

func startDigits(t *testing.T, typeName string) *offline.Job {
	job, err := offline.Start(load(t, "job.sql", digitScript(typeName)))
	must(t, err)
	return job
}

// storedDigits is a job with TIMESTAMP(6) that has read digitsStored changes of microInput.
type storedDigits struct {
	Checkpoint offline.Saved
	Rows       map[string]string
}

const digitsStored, digitsEnd = 45, 120

var microInput = digitInput{"2026-04-07 09:00:00.25030", "2026-04-07 09:00:00.25190", "1969-12-31 23:59:59.99999"}

func writeDigits(t *testing.T, path string) {
	job := startDigits(t, "TIMESTAMP(6)")
	microInput.feed(t, job, 0, digitsStored)
	must(t, job.Commit(t.Context()))

	saved, err := job.Save()
	must(t, err)
	text, err := json.Marshal(storedDigits{saved, digitRows(job, nil)})
	must(t, err)
	must(t, os.WriteFile(path, append(text, '\n'), 0o600))
}
