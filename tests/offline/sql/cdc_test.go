package sql

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const (
	cdcSettings = "SET 'pipeline.name' = 'shop'; SET 'table.exec.state.ttl' = '0';\n"
	cdcOptions  = "'connector' = 'kafka', 'format' = 'debezium-json'"
	cdcUpserts  = "'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json'"
	cdcResults  = cdcUpserts + ", 'value.fields-include' = 'EXCEPT_KEY'"
	// byKafkaKey gives the pipeline of release 23b9540.
	byKafkaKey = ", 'weir.primary_key' = ''"
)

// cdcCopy returns a job that copies a table of change events. Its topic has two partitions.
func cdcCopy(t *testing.T, columns, options string) offline.Options {
	o := load(t, "job.sql", cdcSettings+fmt.Sprintf(`CREATE TABLE items (%s) WITH ('topic' = 'items', %s);
		CREATE TABLE copied (%[1]s) WITH ('topic' = 'copied', %[3]s);
		INSERT INTO copied SELECT * FROM items;`, columns, cdcOptions+options, cdcResults))
	o.Partitions = topology.Partitions{"items": 2}
	return o
}

// sendChanges processes events such as `PARTITION@TIMESTAMP KEY OP BEFORE AFTER` one by one. The key
// - is absent, and an event that ends after its key is a tombstone.
func sendChanges(t *testing.T, job *offline.Job, events ...string) error {
	for _, event := range events {
		var r record.Record
		parts := strings.Fields(event)
		_, err := fmt.Sscanf(parts[0], "%d@%d", &r.Partition, &r.Timestamp)
		must(t, err)

		if parts[1] != "-" {
			r.Key = []byte(parts[1])
		}
		if len(parts) > 2 {
			r.Value = fmt.Appendf(nil, `{"op":%q,"before":%s,"after":%s}`, parts[2], parts[3], parts[4])
		}

		_, err = job.Append("items", r)
		must(t, err)
		if err := job.Commit(t.Context()); err != nil {
			return err
		}
	}
	return nil
}

func wantCompacted(t *testing.T, job *offline.Job, topic string, want map[string]string) {
	t.Helper()
	if got := compactedTopic(job, topic); !maps.Equal(got, want) {
		t.Fatalf("%s has\n%v, want\n%v", topic, got, want)
	}
}

const idAndNumber = "id INT PRIMARY KEY, n INT"

// Each list of events leaves only the row (1, 5).
func TestChangeEventsHaveTheKeysOfTheirRows(t *testing.T) {
	const row, old, other = `{"id":1,"n":5}`, `{"id":1,"n":4}`, `{"id":2,"n":4}`
	for name, events := range map[string][]string{
		"update of the key":    {`0@1 - c null ` + other, `0@1 - u ` + other + ` ` + row, `0@1 -`},
		"stale Kafka key":      {`0@1 {"id":2} c null ` + other, `0@1 {"id":2} u ` + other + ` ` + row},
		"text as Kafka key":    {`0@1 Struct{id=1} c null ` + old, `0@1 Struct{id=1} u ` + old + ` ` + row},
		"bare Kafka key":       {`0@1 1 c null ` + old, `0@1 1 u null ` + row},
		"bare other column":    {`0@1 1 c null ` + row, `0@1 1 c null ` + other, `0@1 1 d ` + other + ` null`, `0@1 1`},
		"compacted delete":     {`0@1 {"id":1} c null ` + row, `0@1 {"id":2} c null ` + other, `0@1 {"id":2}`},
		"wider key, no before": {`0@1 {"id":1,"s":0} c null ` + old, `0@1 {"id":1,"s":0} u null ` + row},
		"wider key, compacted": {`0@1 - c null ` + row, `0@1 {"id":2,"s":0} c null ` + other, `0@1 {"id":2,"s":0}`},
		"move against the clocks": {
			`1@1 {"id":1,"n":5} c null ` + row, `0@2 ` + old + ` c null ` + old,
			`0@3 ` + old + ` d null null`, `0@4 ` + old,
		},
		"repeated delete of a move": {
			`0@1 a c null ` + old, `0@1 a d ` + old + ` null`, `1@1 b c null ` + row, `0@1 a d ` + old + ` null`,
		},
		"new key columns":          {`0@1 - c null ` + row, `0@1 a c null ` + other, `1@2 b d ` + other + ` null`},
		"new key columns, at once": {`0@1 - c null ` + row, `0@1 a c null ` + other, `0@1 b d ` + other + ` null`},
		"added partition":          {`0@1 - c null ` + row, `1@2 a d ` + other + ` null`, `0@1 a c null ` + other},
	} {
		t.Run(name, func(t *testing.T) {
			job, err := offline.Start(cdcCopy(t, idAndNumber, ""))
			must(t, err)
			must(t, sendChanges(t, job, events...))
			wantCompacted(t, job, "copied", map[string]string{`{"id":1}`: `{"n":5}`})
		})
	}
}

func TestChangeEventsWithDatesAndDottedColumns(t *testing.T) {
	job, err := offline.Start(cdcCopy(t, "d DATE PRIMARY KEY, cost INT, `cost.net` DECIMAL(6,2)", ""))
	must(t, err)
	must(t, sendChanges(t, job, `0@1 - c null {"d":20000,"cost":4,"cost.net":3.5}`))
	wantCompacted(t, job, "copied", map[string]string{`{"d":"2024-10-04"}`: `{"cost":4,"cost.net":3.50}`})
}

func TestAChangeEventWithoutItsKeyIsAnError(t *testing.T) {
	const identity = "REPLICA IDENTITY FULL"
	for event, want := range map[string]string{
		`d null null`:                        identity,
		`d {"n":7} null`:                     identity,
		`d {"id":null,"n":7} null`:           identity,
		`d {"id":0,"n":7} null`:              identity,
		`u {"id":null,"n":7} {"id":2,"n":7}`: identity,
		`u null {"id":2,"n":7}`:              identity,
		`c null {"id":null,"n":7}`:           "no value in the column id",
	} {
		job, err := offline.Start(cdcCopy(t, idAndNumber, ""))
		must(t, err)
		err = sendChanges(t, job, `0@1 {"n":7} c null {"id":1,"n":7}`, `0@2 {"n":7} `+event)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want an error with %q", event, err, want)
		}
	}
}

func TestAPrimaryKeyThatIsNotUniqueHasALimit(t *testing.T) {
	job, err := offline.Start(cdcCopy(t, idAndNumber, ""))
	must(t, err)
	for n := range 1025 {
		insert := []byte(`{"op":"c","after":{"id":1}}`)
		_, err := job.Append("items", record.Record{Key: fmt.Append(nil, n), Value: insert})
		must(t, err)
	}
	if err := job.Commit(t.Context()); !strings.Contains(fmt.Sprint(err), "more than 1024 Kafka keys") {
		t.Errorf("got %v", err)
	}
}

// cdcCount returns a job whose results are right with any unique Kafka key.
func cdcCount(t *testing.T, columns, options string) offline.Options {
	return load(t, "job.sql", cdcSettings+fmt.Sprintf(`CREATE TABLE items (%s) WITH ('topic' = 'items', %s);
		CREATE TABLE counted (n INT PRIMARY KEY, c BIGINT) WITH ('topic' = 'counted', %s);
		INSERT INTO counted SELECT n, COUNT(*) AS c FROM items GROUP BY n;`, columns, cdcOptions+options, cdcResults))
}

func hasNotice(job *offline.Job, cause notice.Cause) bool {
	for _, n := range job.Stats(0).Notices.Read() {
		if n.Cause == cause {
			return true
		}
	}
	return false
}

// wantStoredPrimaryKey checks for the member that makes release 23b9540 refuse a checkpoint.
func wantStoredPrimaryKey(t *testing.T, job *offline.Job, want bool) {
	t.Helper()
	saved, err := job.Save()
	must(t, err)
	if got := strings.Contains(saved.Blueprint, `"primary_key":[`); got != want {
		t.Errorf("primary_key: got %t, want %t in %s", got, want, saved.Blueprint)
	}
}

func TestANewJobReturnsToKafkaKeysOnlyAfterACheck(t *testing.T) {
	job, err := offline.Start(cdcCopy(t, idAndNumber, ""))
	must(t, err)
	must(t, sendChanges(t, job, `0@1 {"id":1} c null {"id":1,"n":5}`))
	wantStoredPrimaryKey(t, job, true)

	must(t, job.Restart(cdcCopy(t, idAndNumber, byKafkaKey)))
	must(t, sendChanges(t, job, `0@2 {"id":1}`))
	wantCompacted(t, job, "copied", nil)
	wantStoredPrimaryKey(t, job, false)

	must(t, job.Restart(cdcCopy(t, idAndNumber, "")))
	err = sendChanges(t, job, `0@3 - c null {"id":1,"n":5}`)
	if !strings.Contains(fmt.Sprint(err), "run weir rebuild") {
		t.Errorf("an event without a Kafka key gives %v", err)
	}
}

func TestAKeyMayBeZeroOrEmpty(t *testing.T) {
	for typ, blank := range map[string]string{"INT": "0", "STRING": `""`, "BOOLEAN": "false"} {
		id := `{"id":` + blank + `}`
		old, row := `{"id":`+blank+`,"n":4}`, `{"id":`+blank+`,"n":5}`

		for _, key := range []string{"-", id, `{"serial":7}`} {
			t.Run(typ+"/"+key, func(t *testing.T) {
				job, err := offline.Start(cdcCopy(t, "id "+typ+" PRIMARY KEY, n INT", ""))
				must(t, err)
				must(t, sendChanges(t, job, "0@1 "+key+" c null "+old, "0@2 "+key+" u "+old+" "+row))
				wantCompacted(t, job, "copied", map[string]string{id: `{"n":5}`})

				must(t, job.Restart(job.Options()))
				must(t, sendChanges(t, job, "0@3 "+key+" d "+row+" null", "0@3 "+key))
				wantCompacted(t, job, "copied", nil)
			})
		}
	}
}

func TestRowsThatWereStoredByTheirKafkaKeys(t *testing.T) {
	const pair = "id INT, at TIMESTAMP_LTZ(3), n INT, PRIMARY KEY (id, at)"
	const row = `{"id":1,"at":"2026-03-01T11:00:00.000000Z","n":5}`
	for _, c := range []struct {
		columns, key string
		isPrimary    bool
	}{
		{idAndNumber, `{"id":1}`, true},
		{idAndNumber, `1`, true},
		{pair, `{"id":1,"at":"2026-03-01T11:00:00Z"}`, true},
		{pair, `{"id":1,"at":1772362800000}`, true},
		{idAndNumber, `{"n":5}`, false},
		{pair, `{"id":1,"at":1772362800000,"shard":2}`, false},
	} {
		t.Run(c.key, func(t *testing.T) {
			released, current := cdcCount(t, c.columns, byKafkaKey), cdcCount(t, c.columns, "")
			job, err := offline.Start(released)
			must(t, err)
			must(t, sendChanges(t, job, "0@1 "+c.key+" c null "+row))

			for range 2 { // the second start restores a checkpoint of the first
				must(t, job.Restart(current))
				must(t, job.Commit(t.Context()))
			}
			must(t, sendChanges(t, job, "0@2 "+c.key+" d "+row+" null"))
			wantCompacted(t, job, "counted", nil)

			must(t, sendChanges(t, job, "0@3 "+c.key+" c null "+row))
			wantCompacted(t, job, "counted", map[string]string{`{"n":5}`: `{"c":1}`})
			if warned := hasNotice(job, notice.KafkaKeyKept); warned == c.isPrimary {
				t.Errorf("kafka_key_kept: got %t, want the opposite", warned)
			}
			wantStoredPrimaryKey(t, job, false)

			must(t, job.Restart(released))
			must(t, sendChanges(t, job, "0@4 "+c.key+" d "+row+" null"))
			wantCompacted(t, job, "counted", nil)
		})
	}
}

func TestStoredAndBufferedRowsCannotChangeTheirKeys(t *testing.T) {
	for _, timing := range []string{"", "time: {disorder: 1h},"} {
		keyedBy := func(columns string) offline.Options {
			return load(t, "job.yaml", "version: 1\njob: shop\nsinks: {out: {from: items, topic: out}}\n"+
				"sources: {items: {topic: items, format: json, envelope: debezium, "+timing+columns+"}}")
		}

		for columns, want := range map[string]string{"": "not its Kafka key", "primary_key: n": "not its PRIMARY KEY"} {
			job, err := offline.Start(keyedBy("primary_key: [id]"))
			must(t, err)
			job.SetClock(versionsClock)
			must(t, sendChanges(t, job, `0@1 {"n":5} c null {"id":1,"n":5}`))

			if err := job.Restart(keyedBy(columns)); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s %s: got %v, want an error with %q", timing, columns, err, want)
			}
		}
	}
}

// A row is out of the table while its key is null. The other rows are not affected.
func TestAPrimaryKeyThatIsNullForAWhile(t *testing.T) {
	const one, null, two = `{"id":1,"n":7}`, `{"id":null,"n":7}`, `{"id":2,"n":7}`
	job, err := offline.Start(cdcCopy(t, idAndNumber, ", 'weir.on_error' = 'drop'"))
	must(t, err)

	must(t, sendChanges(t, job, `0@1 a c null `+one, `0@2 a u `+one+` `+null))
	wantCompacted(t, job, "copied", nil)

	must(t, sendChanges(t, job, `0@3 b c null `+one, `0@4 b d `+one+` null`, `0@5 a u `+null+` `+two))
	wantCompacted(t, job, "copied", map[string]string{`{"id":2}`: `{"n":7}`})

	must(t, sendChanges(t, job, `0@6 a u `+two+` `+null, `0@7 a d `+null+` null`, `0@7 a`))
	wantCompacted(t, job, "copied", nil)
}

func TestWithoutAPrimaryKeyTheKafkaKeyIdentifiesARow(t *testing.T) {
	job, err := offline.Start(load(t, "job.sql", cdcSettings+`
		CREATE TABLE items (n INT) WITH ('topic' = 'items', `+cdcOptions+`);
		CREATE TABLE pairs (n INT PRIMARY KEY, c BIGINT) WITH ('topic' = 'pairs', `+cdcResults+`);
		INSERT INTO pairs SELECT a.n, COUNT(*) FROM items a JOIN items b ON a.n = b.n GROUP BY a.n`))
	must(t, err)
	defer job.Close()

	must(t, sendChanges(t, job, `0@1 {"id":1} c null {"n":5}`, `0@1 {"id":2} c null {"n":4}`,
		`0@1 {"id":3} c null {"n":5}`, `0@1 {"id":2} u null {"n":5}`, `0@1 {"id":3} d null null`, `0@1 {"id":3}`))
	wantCompacted(t, job, "pairs", map[string]string{`{"n":5}`: `{"c":4}`})

	if sendChanges(t, job, `0@1 - c null {"n":5}`) == nil {
		t.Error("an event without any key is accepted")
	}
}

func TestChangeEventsOfGoldenGate(t *testing.T) {
	job, err := offline.Start(cdcCopy(t, idAndNumber, ", 'format' = 'ogg-json'"))
	must(t, err)
	defer job.Close()

	appendAndCommit(t, job, "items", []record.Record{
		{Value: []byte(`{"op_type":"I","after":{"id":2,"n":4}}`)},
		{Value: []byte(`{"op_type":"I","after":{"id":3,"n":4}}`)},
		{Value: []byte(`{"op_type":"U","before":{"id":2,"n":4},"after":{"id":1,"n":5}}`)},
		{Value: []byte(`{"op_type":"D","before":{"id":3,"n":4},"after":null}`)},
	})
	wantCompacted(t, job, "copied", map[string]string{`{"id":1}`: `{"n":5}`})
}

func TestARowWithTheClockGoesUnderAnotherKey(t *testing.T) {
	job, err := offline.Start(load(t, "job.sql", cdcSettings+`
		CREATE TABLE items (`+idAndNumber+`) WITH ('topic' = 'items', `+cdcOptions+`);
		CREATE TABLE seen (n INT PRIMARY KEY, ts TIMESTAMP_LTZ(3)) WITH ('topic' = 'seen', `+cdcResults+`);
		INSERT INTO seen SELECT n, NOW() FROM items`))
	must(t, err)
	defer job.Close()

	must(t, sendChanges(t, job, `0@1 {"id":1} c null {"id":1,"n":5}`))
	first := compactedTopic(job, "seen")[`{"n":5}`]

	must(t, sendChanges(t, job, `0@2 {"id":2} c null {"id":2,"n":5}`, `0@3 {"id":2} d null null`))
	wantCompacted(t, job, "seen", map[string]string{`{"n":5}`: first})
}
