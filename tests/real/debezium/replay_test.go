package debezium

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/record"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// recording is the output of Recorder.java.
type recording struct {
	// Topics has the records by MODE/FORM. The form other has the messages and the truncates.
	Topics map[string][]event
	// Rows has the final rows of the database, as text or null.
	Rows []row
}

// event has an empty text for a null key or value.
type event struct{ Key, Value string }

type row = map[string]any

func (e event) record() (r record.Record) {
	if e.Key != "" {
		r.Key = []byte(e.Key)
	}
	if e.Value != "" {
		r.Value = []byte(e.Value)
	}
	return r
}

func TestRecordedEvents(t *testing.T) {
	for _, d := range []database{postgres, mySQL} {
		t.Run(d.name, func(t *testing.T) {
			file, err := os.Open("testdata/" + d.name + ".json.gz")
			check(t, err)
			defer file.Close()
			unpacked, err := gzip.NewReader(file)
			check(t, err)
			text, err := io.ReadAll(unpacked)
			check(t, err)
			replay(t, d, text)
		})
	}
}

func replay(t *testing.T, d database, text []byte) {
	var r recording
	check(t, json.Unmarshal(text, &r))
	for _, m := range d.modes {
		for _, form := range []string{"events", "events+schemas", "flattened", "flattened+schemas"} {
			name := m.String() + "/" + form
			c := captured{d, m, form, r.Topics[name], r.Rows, lastRows(t, r.Topics[m.String()+"/flattened"])}
			t.Run(name+"/as in the database", c.testDeclaredTypes)
			t.Run(name+"/from weir init", c.testInit)
			if strings.HasPrefix(form, "events") {
				t.Run(name+"/marks", c.testMarks)
			}
			if m.time != "isostring" {
				t.Run(name+"/as numbers", c.testNumbers)
			}
		}
	}

	t.Run("messages and truncates", func(t *testing.T) {
		for _, form := range []string{"/other", "/other+schemas"} {
			events := r.Topics[d.modes[1].String()+form]
			table, last := declare("n INT", asEvents), len(events)-1
			if rows, err := selectRows(t, table, "n", events[:last]); len(rows) > 0 || err != nil {
				t.Errorf("the messages give %v, %v", rows, err)
			}
			if m := markOf(events[last]); m.Role != envelope.Truncate || m.Read == 0 {
				t.Errorf("the truncate has the mark %+v", m)
			}
			if _, err := selectRows(t, table, "n", events[last:]); !strings.Contains(fmt.Sprint(err), "was truncated") {
				t.Errorf("the truncate gives %v", err)
			}
		}
	})
}

// captured is one topic of a recording.
type captured struct {
	db     database
	mode   mode
	form   string
	events []event
	rows   []row
	// payloads has the last row of each ID as Debezium has written it.
	payloads map[string]row
}

const (
	asEvents    = "'connector' = 'kafka', 'format' = 'debezium-json'"
	asUpserts   = "'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json'"
	asFlattened = asUpserts + ", 'weir.envelope' = 'flattened'"
)

func (c captured) format() string {
	if strings.HasPrefix(c.form, "flattened") {
		return asFlattened
	}
	return asEvents
}

func (c captured) hasSchemas() bool { return strings.HasSuffix(c.form, "+schemas") }

// encodings returns the options for what the records do not tell.
func (c captured) encodings() string {
	options := fmt.Sprintf(", 'weir.encoding.binary' = '%s'", c.mode.binary)
	if !c.hasSchemas() && c.mode.time != "isostring" {
		options += fmt.Sprintf(", 'weir.encoding.time' = '%s'", c.mode.time)
	}
	if !c.hasSchemas() && c.mode.decimal == "precise" {
		options += ", 'weir.encoding.decimal' = 'precise'"
	}
	return options
}

func (c captured) testDeclaredTypes(t *testing.T) {
	columns := c.db.list(func(c column) string { return c.name + " " + c.declared })
	c.wantRowsOfDatabase(t, declare(columns, c.format()+c.encodings()))
}

var lastDigits = regexp.MustCompile(`^([12].*:\d\d\.\d{3})\d{3}$`)

func (c captured) wantRowsOfDatabase(t *testing.T, table string) {
	got, err := selectRows(t, table, c.db.list(func(c column) string {
		if c.declared == "BYTES" {
			return fmt.Sprintf("HEX(%s) AS %[1]s", c.name)
		}
		return fmt.Sprintf("CAST(CAST(%s AS %s) AS STRING) AS %[1]s", c.name, c.declared)
	}), c.events)
	if err != nil || len(got) != len(c.rows) || len(got) == 0 {
		t.Fatalf("got %d rows and the error %v, want %d rows, for\n%s", len(got), err, len(c.rows), table)
	}

	for _, stored := range c.rows {
		for _, col := range c.db.columns {
			want := c.expected(stored, col)
			if want == "9999-12-31 23:59:59.999999" && strings.Contains(table, col.name+" TIMESTAMP(3)") {
				want = "9999-12-31 23:59:59.999000" // infinity is the last time of its type
			}
			if value := got[fmt.Sprint(stored["id"])][col.name]; value != want {
				t.Errorf("row %s, column %s: got %.60v, want %.60v", stored["id"], col.name, value, want)
			}
		}
	}
}

// expected returns a value of the database, without what Debezium does not send.
func (c captured) expected(stored row, col column) any {
	text, isText := stored[col.name].(string)
	switch {
	case isText && c.mode.time == "connect" && !strings.Contains(col.declared, "LTZ"):
		return lastDigits.ReplaceAllString(text, "${1}000")
	case col.stored == "bytea" && strings.HasPrefix(c.mode.binary, "base64") &&
		c.payloads[fmt.Sprint(stored["id"])][col.name] == nil: // these modes have null in place of the placeholder
		return nil
	}
	return stored[col.name]
}

// testNumbers expects the numbers of the payloads, which Flink reads.
func (c captured) testNumbers(t *testing.T) {
	const names = "due, opens, closes, placed, paid"
	table := declare(strings.ReplaceAll(names, ",", " BIGINT,")+" BIGINT", c.format())
	got, err := selectRows(t, table, names, c.events)
	check(t, err)

	for id, want := range c.payloads {
		for name := range strings.SplitSeq(names, ", ") {
			if got[id][name] != want[name] {
				t.Errorf("row %s, column %s: got %v, want %v", id, name, got[id][name], want[name])
			}
		}
	}
}

func declare(columns, options string) string {
	return fmt.Sprintf("CREATE TABLE items (id INT PRIMARY KEY, %s) WITH ('topic' = 'items', %s);", columns, options)
}

// parse returns a job that writes some expressions over the table items to the topic copied.
func parse(t *testing.T, table, selected string) *config.Config {
	t.Helper()
	c, err := config.Parse("job.sql", fmt.Appendf(nil, `SET 'pipeline.name' = 'shop'; %s
		CREATE TABLE copied (PRIMARY KEY (id)) WITH ('topic' = 'copied', %s) AS SELECT id, %s FROM items`,
		table, asUpserts, selected), nil)
	check(t, err)
	return c
}

func load(t *testing.T, table, selected string) offline.Options {
	t.Helper()
	return offline.Options{Graph: parse(t, table, selected).Graph, Start: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
}

func start(t *testing.T, o offline.Options) *offline.Job {
	t.Helper()
	job, err := offline.Start(o)
	check(t, err)
	t.Cleanup(job.Close)
	return job
}

func send(t *testing.T, job *offline.Job, events ...event) error {
	for _, e := range events {
		_, err := job.Append("items", e.record())
		check(t, err)
	}
	return job.Commit(t.Context())
}

// selectRows returns the final results by their IDs.
func selectRows(t *testing.T, table, selected string, events []event) (map[string]row, error) {
	t.Helper()
	job := start(t, load(t, table, selected))
	err := send(t, job, events...)
	return copiedRows(t, job), err
}

func copiedRows(t *testing.T, job *offline.Job) map[string]row {
	var written []event
	for _, r := range job.Output("copied") {
		written = append(written, event{string(r.Key), string(r.Value)})
	}
	return lastRows(t, written)
}

func lastRows(t *testing.T, events []event) map[string]row {
	decode := func(text string) (r row) {
		d := json.NewDecoder(strings.NewReader(text))
		d.UseNumber()
		check(t, d.Decode(&r))
		return r
	}

	rows := map[string]row{}
	for _, e := range events {
		if id := fmt.Sprint(decode(e.Key)["id"]); e.Value == "" || e.Value == "null" {
			delete(rows, id)
		} else {
			rows[id] = decode(e.Value)
		}
	}
	return rows
}

func markOf(e event) envelope.Mark { return envelope.MarkOf([]byte(e.Value)) }

// testMarks checks what a reload relies on: a snapshot has a first and a last row, and one position in
// the database's log. The times of the events never go back.
func (c captured) testMarks(t *testing.T) {
	var roles strings.Builder
	first, previous := markOf(c.events[0]), int64(1)
	for _, e := range c.events {
		m := markOf(e)
		roles.WriteString(map[envelope.Role]string{
			envelope.FirstRow: "F", envelope.InnerRow: "r", envelope.LastRow: "L", envelope.Change: "c",
		}[m.Role])
		if m.Role == envelope.NoChange {
			continue
		}
		if m.Read < previous || m.Table != first.Table || m.Role.InSnapshot() && m.LogPosition != first.LogPosition {
			t.Errorf("the mark %+v does not fit the first one, %+v", m, first)
		}
		previous = m.Read
	}
	if !regexp.MustCompile(`^Fr+Lc+$`).MatchString(roles.String()) || strings.TrimSpace(first.LogPosition) == "" {
		t.Errorf("the events have the roles %s, and begin with %+v", &roles, first)
	}
}
