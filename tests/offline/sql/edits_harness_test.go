package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// bank declares a stream, three tables and the target res. Every job stores accounts and owners.
const bank = `SET 'pipeline.name' = 'bank';
SET 'table.exec.state.ttl' = '0';
CREATE TABLE payments (payer INT, amount INT, fee DECIMAL(8,2), ts TIMESTAMP(3), pt AS PROCTIME(),
  WATERMARK FOR ts AS ts) WITH ('connector' = 'kafka', 'topic' = 'payments', 'format' = 'json');
CREATE TABLE accounts (id INT PRIMARY KEY NOT ENFORCED, owner INT, balance INT) ` + upserts + `'accounts');
CREATE TABLE owners (id INT PRIMARY KEY NOT ENFORCED, tier INT) ` + upserts + `'owners');
CREATE TABLE blocked (id INT PRIMARY KEY NOT ENFORCED) ` + upserts + `'blocked');
CREATE TABLE res (k BIGINT PRIMARY KEY NOT ENFORCED, v DECIMAL(24,2)) ` + upserts + `'res');
CREATE TABLE all_accounts (id INT PRIMARY KEY NOT ENFORCED) ` + upserts + `'all_accounts');
CREATE TABLE all_owners (id INT PRIMARY KEY NOT ENFORCED) ` + upserts + `'all_owners');
INSERT INTO all_accounts SELECT id FROM accounts;
INSERT INTO all_owners SELECT id FROM owners;
`

// bankScript returns the script that writes the last statement of text to res.
func bankScript(text string) string {
	last := strings.LastIndex(text, ";") + 1
	return bank + text[:last] + " INSERT INTO res " + text[last:]
}

type bankRecord struct {
	topic string
	record.Record
}

// bankJob is a job over the tables of bank that remembers its input.
type bankJob struct {
	*offline.Job
	t      *testing.T
	random *rand.Rand
	input  []bankRecord
	unsent []bankRecord
	// dropsState passes --drop-state to each start.
	dropsState bool
	// captures makes the tables get change events; see withConnectors.
	captures bool
	// sendsBadRows gives some accounts a balance that is no number.
	sendsBadRows bool
	// delay is how many milliseconds sendAt adds for the Kafka timestamp. 0 means kafkaDelay.
	delay int64
	// startTime is the wall clock at each start.
	startTime time.Time
}

func newBank(t *testing.T, seed uint64) *bankJob {
	return &bankJob{t: t, random: rand.New(rand.NewPCG(seed, 0)), startTime: time.Unix(0, 0).Add(24 * time.Hour)}
}

func (b *bankJob) start(script string) { b.startWith(b.options(script)) }

func (b *bankJob) startWith(o offline.Options) {
	var err error
	b.Job, err = offline.Start(o)
	must(b.t, err)
	b.t.Cleanup(b.Close)
}

func (b *bankJob) options(script string) offline.Options {
	o := load(b.t, "job.sql", script)
	o.Subtasks, o.Groups, o.Random = 1+b.random.IntN(3), 6+b.random.IntN(3), b.random
	o.Start = b.startTime
	o.DropState = b.dropsState
	return o
}

// feed appends n random records to each topic. No two balances or amounts are equal.
func (b *bankJob) feed(n int) {
	pick := b.random.IntN
	for range n {
		serial := len(b.input)
		payment := fmt.Appendf(nil, `{"payer":%d,"amount":%d,"fee":1.%02d,"ts":%d}`,
			pick(8), 1000*pick(10)+serial, pick(100), 1000*serial)
		b.send("payments", record.Record{Value: payment})

		b.upsert("accounts", pick(16), fmt.Sprintf(`,"owner":%d,"balance":%d`, pick(8), 1000*pick(10)+serial))
		b.upsert("owners", pick(6), fmt.Sprintf(`,"tier":%d`, pick(4)))
		b.upsert("blocked", pick(4), "")
	}
}

// upsert writes a row, or sometimes deletes it.
func (b *bankJob) upsert(topic string, id int, members string) {
	r := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id), Timestamp: int64(1000 * len(b.input))}
	if b.sendsBadRows && b.random.IntN(6) == 0 {
		members = strings.Replace(members, `"balance":`, `"balance":"none","was":`, 1)
	}
	if b.random.IntN(6) > 0 {
		r.Value = fmt.Appendf(nil, `{"id":%d,"at_ms":%d%s}`, id, r.Timestamp, members)
	}
	if b.captures && r.Value != nil {
		r.Value = fmt.Appendf(nil, `{"op":"u","before":%s,"after":%s}`, r.Key, r.Value)
	}
	b.send(topic, r)
}

// withConnectors returns a script whose tables read what upsert writes.
func (b *bankJob) withConnectors(script string) string {
	if !b.captures {
		return script
	}
	for _, topic := range []string{"'accounts'", "'owners'", "'blocked'"} {
		script = strings.Replace(script, upserts+topic, "WITH ("+cdcOptions+", 'topic' = "+topic, 1)
	}
	return script
}

func (b *bankJob) send(topic string, r record.Record) {
	b.input = append(b.input, bankRecord{topic, r})
	b.unsent = append(b.unsent, bankRecord{topic, r})
	b.deliver()
}

// deliver appends the unsent records of the topics that the job reads.
func (b *bankJob) deliver() {
	read := b.Options().Graph.Inputs(nil)
	b.unsent = slices.DeleteFunc(b.unsent, func(r bankRecord) bool {
		if !slices.Contains(read, r.topic) {
			return false
		}
		_, err := b.Append(r.topic, r.Record)
		must(b.t, err)
		return true
	})
}

func (b *bankJob) commit() { must(b.t, b.Commit(b.t.Context())) }

// edit restarts the job with another script, and returns the warnings of the plan.
func (b *bankJob) edit(script string) (warnings []topology.Change, err error) {
	o := b.options(script)
	for _, t := range topology.Compare(b.Plan().Blueprint(), o.Graph.Blueprint(), func(string) bool { return false }) {
		warnings = append(warnings, slices.DeleteFunc(t.Changes, func(c topology.Change) bool { return !c.Warning })...)
	}

	if err := b.Restart(o); err != nil {
		return nil, err
	}

	// A new source must find the records that its topic has had all along.
	b.deliver()
	return warnings, b.Restart(o)
}

// expectOnlyFinalDeletes runs a backfill, and checks that it deletes no row which it then writes again.
func (b *bankJob) expectOnlyFinalDeletes() {
	b.t.Helper()
	had, written := compactedTopic(b.Job, "res"), len(b.Output("res"))
	b.commit()

	has := compactedTopic(b.Job, "res")
	for _, r := range b.Output("res")[written:] {
		if r.Value == nil && had[string(r.Key)] != "" && has[string(r.Key)] != "" {
			b.t.Errorf("the row %s was deleted for a while", r.Key)
		}
	}
}

// expectRowsOf ends the input, and compares res and any further topics with those of a job that has
// always run script.
func (b *bankJob) expectRowsOf(script string, topics ...string) {
	b.t.Helper()
	fresh := newBank(b.t, 0)
	fresh.start(script)
	for _, r := range b.input {
		fresh.send(r.topic, r.Record)
	}

	for _, job := range []*bankJob{b, fresh} {
		job.deliver()
		job.End()
		job.commit()
	}
	for _, topic := range append(topics, "res") {
		if got, want := compactedTopic(b.Job, topic), compactedTopic(fresh.Job, topic); !maps.Equal(got, want) {
			b.t.Errorf("%s has\n%v, want\n%v", topic, slices.Sorted(maps.Values(got)), slices.Sorted(maps.Values(want)))
		}
	}
}
