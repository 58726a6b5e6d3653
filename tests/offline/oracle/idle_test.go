package oracle

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// of returns e as a record of another source.
func of(source string, e event) event {
	e.source = source
	return e
}

func TestABurstIntoIdlePartitionsIsNotLate(t *testing.T) {
	job := start(t, inOrderPipeline("from: t, disorder: 5s"), 2, topology.Partitions{"a": 2})
	wait(t, job, 15*time.Second)
	send(t, job, at(0, 0), at(0, 3600))
	wait(t, job, 0)
	wait(t, job, 10*time.Second-time.Millisecond)
	send(t, job, at(1, 1), at(1, 3601))
	wait(t, job, time.Second)
	if n := delayedByIdleness(job); n != 0 {
		t.Fatalf("idleness has delayed %d records", n)
	}
	expectKeys(t, job, "out", "0@0", "1@1")
}

// branches counts the records of each source by the minute. from names the input of each count.
func branches(sources []string, from map[string]string) string {
	text := "sources:\n"
	for _, name := range sources {
		text += fmt.Sprintf("  %s: {topic: %[1]s, format: json, time: {from: t, disorder: 0s}, on_late: drop}\n", name)
	}
	operators, sinks := "operators:\n", "sinks:\n"
	for name, input := range from {
		operators += fmt.Sprintf("  %s: {from: %s, key: id, window: {size: 1m}, aggregate: {n: count()}}\n", name, input)
		sinks += fmt.Sprintf("  to_%s: {from: %[1]s, topic: %[1]s}\n", name)
	}
	return text + operators + sinks
}

func TestAnIdlePartitionFollowsOnlyTheSourcesThatItMeets(t *testing.T) {
	for other, late := range map[string]int64{"b": 0, "[a, b]": 1} {
		text := branches([]string{"a", "b"}, map[string]string{"one": "a", "two": other})
		job := start(t, strings.ReplaceAll(text, "disorder: 0s", "disorder: 0s, idle: 10s"), 2, nil)
		send(t, job, at(0, 9000), of("b", at(0, 1)))
		wait(t, job, 0)
		wait(t, job, time.Minute)
		send(t, job, of("b", at(0, 2)))
		wait(t, job, time.Second)
		if n := delayedByIdleness(job); n != late {
			t.Errorf("from: %s: idleness has delayed %d records, want %d", other, n, late)
		}
	}
}

func TestAQuietSourceFollowsAnotherOnlyIfItsOptionsSaySo(t *testing.T) {
	const window, count = "window: {size: 1m}, aggregate: {n: count()}", "aggregate: {n: count()}, ttl: 1d"
	for _, c := range []struct {
		options, both, alone string
		delayed              int64
	}{
		{both: window},
		{both: window, options: ", idle: 10s", delayed: 1},
		{both: window, options: ", follow: data", delayed: 1},
		{both: window, options: ", idle: 10s, follow: table"},
		{both: count, delayed: 1},
		{both: count, alone: window},
	} {
		job := start(t, `
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 0s}, on_late: drop}
  b: {topic: b, format: json, time: {from: t, disorder: 0s`+c.options+`}, on_late: drop}
operators:
  both: {from: [a, b], key: id, `+c.both+`}
  alone: {from: b, key: id, `+cmp.Or(c.alone, count)+`}
sinks:
  out: {from: both, topic: out}
  other: {from: alone, topic: other}
`, 2, nil)
		send(t, job, at(0, 9000), of("b", at(0, 1)))
		wait(t, job, 0)
		wait(t, job, time.Minute)
		wait(t, job, time.Minute)
		if c.both == count && len(job.Output("out")) != 2 {
			t.Errorf("%+v: the count with a TTL has %d of 2 results", c, len(job.Output("out")))
		}

		send(t, job, of("b", at(0, 2)))
		wait(t, job, time.Second)
		if n := delayedByIdleness(job); n != c.delayed {
			t.Errorf("%+v: idleness has delayed %d records", c, n)
		}
	}
}

func TestAnAddedSourceIsLateOnlyForOperatorsThatContinue(t *testing.T) {
	for name, c := range map[string]struct {
		from map[string]string
		late int64
	}{
		"a branch of its own":        {map[string]string{"one": "a", "two": "a", "three": "b"}, 0},
		"a new operator for both":    {map[string]string{"one": "a", "two": "a", "three": "[a, b]"}, 0},
		"a further input":            {map[string]string{"one": "a", "two": "[a, b]"}, 1},
		"in place of another source": {map[string]string{"one": "a", "two": "b"}, 1},
	} {
		job := start(t, branches([]string{"a"}, map[string]string{"one": "a", "two": "a"}), 2, nil)
		send(t, job, at(0, 1), at(0, 9000))
		wait(t, job, 0)
		o := job.Options()
		o.Graph = compile(t, branches([]string{"a", "b"}, c.from))
		must(t, job.Restart(o))
		send(t, job, of("b", at(0, 2)))
		wait(t, job, time.Second)
		if n := delayedByIdleness(job); n != c.late {
			t.Errorf("%s: %d records were late, want %d", name, n, c.late)
		}
	}
}

func TestALookupWaitsForItsTableAtEveryStart(t *testing.T) {
	for _, timing := range []string{"", ", time: {from: t, disorder: 5s}"} {
		o := offline.Options{Start: wallClock, Subtasks: 2, ReadAhead: 1 << 10,
			Partitions: topology.Partitions{"accounts": 2}, Graph: compile(t, `
sources:
  a: {topic: a, format: json`+timing+`}
  accounts: {topic: accounts, format: json, table: true`+timing+`}
operators:
  named: {from: a, key: id, join: {with: accounts, select: {id: right.id}}}
sinks:
  out: {from: named, topic: out}
`)}
		job, err := offline.Start(o)
		must(t, err)
		wait(t, job, 0)
		var keys []string
		for i := range int64(3000) { // several batches, and more than the read-ahead
			send(t, job, at(0, i), of("accounts", at(0, i)), of("accounts", at(0, i)))
			keys = append(keys, at(0, i).key)
		}
		job.Stall("accounts", 0, true)
		must(t, job.Restart(o))
		wait(t, job, time.Minute)
		job.Stall("accounts", 0, false)
		wait(t, job, 0)
		expectKeys(t, job, "out", keys...)
	}
}

func TestALookupKeepsTheNewerRowOfAKeyThatHasMoved(t *testing.T) {
	job := start(t, `
sources:
  a: {topic: a, format: json}
  accounts: {topic: accounts, format: json, table: true, time: {from: t, disorder: 5s}}
operators:
  named: {from: a, key: id, join: {with: accounts, select: {t: right.t}}}
sinks:
  out: {from: named, topic: out}
`, 1, topology.Partitions{"accounts": 2})
	wait(t, job, 0)
	for _, e := range []event{of("accounts", at(1, 20)), of("accounts", at(0, 10)), at(0, 30)} {
		e.key, e.fields["id"] = "x", "x"
		send(t, job, e)
		wait(t, job, 0)
	}
	want := rows{}
	want.add("x", map[string]any{"t": 20_000})
	expect(t, "out", output(t, job, "out"), want)
}

// mirrored is a job without event time. The timestamps of its source "mirror" are behind those of "local".
type mirrored struct {
	*offline.Job
	t *testing.T
}

func startMirrored(t *testing.T, verb string) mirrored {
	return mirrored{t: t, Job: start(t, `
sources:
  local: {topic: local, format: json}
  mirror: {topic: mirror, format: json}
operators:
  op: {from: [local, mirror], key: id, `+verb+`}
sinks:
  out: {from: op, topic: out}
`, 1, nil)}
}

func (m mirrored) send(topic, id string, at time.Time) {
	_, err := m.Append(topic, record.Record{Value: fmt.Appendf(nil, `{"id":%q}`, id), Timestamp: at.UnixMilli()})
	must(m.t, err)
	wait(m.t, m.Job, 0)
}

// pause lets a period pass in which only the local source has records.
func (m mirrored) pause(d time.Duration) {
	for range 10 {
		wait(m.t, m.Job, d/10)
		m.send("local", "local", m.Now())
	}
}

func TestExpiryWaitsForAPartitionThatIsBehindAndPauses(t *testing.T) {
	const deduplicate, count = "deduplicate: {within: 1m}", "aggregate: {n: count()}, ttl: 1m"
	remembers := map[string]string{deduplicate: `[{"id":"x"}]`, count: `[{"n":1} {"n":2}]`}
	for _, c := range []struct {
		name          string
		behind, pause time.Duration
		restart, kept bool
	}{
		{name: "a short pause", behind: 3 * time.Hour, pause: 2 * time.Hour, kept: true},
		{name: "a restart in the pause", behind: 3 * time.Hour, pause: 2 * time.Hour, restart: true, kept: true},
		{name: "days behind", behind: 72 * time.Hour, pause: 20 * time.Hour, kept: true},
		{name: "days behind, and a restart", behind: 72 * time.Hour, pause: 20 * time.Hour, restart: true, kept: true},
		{name: "restarts do not extend the wait", behind: 3 * time.Hour, pause: 5 * time.Hour, restart: true},
		{name: "a pause longer than the lag", behind: 3 * time.Hour, pause: 5 * time.Hour},
		{name: "a pause of more than a day", behind: 72 * time.Hour, pause: 40 * time.Hour},
	} {
		for verb, want := range remembers {
			m := startMirrored(t, verb)
			wait(t, m.Job, 0)
			written := m.Now().Add(-c.behind)
			m.send("mirror", "x", written)
			for range 2 {
				if c.restart {
					must(t, m.Restart(m.Options()))
				}
				m.pause(c.pause / 2)
			}
			m.send("mirror", "x", written)
			var got []string
			for _, r := range m.Output("out") {
				if string(r.Key) == "x" {
					got = append(got, string(r.Value))
				}
			}
			if (fmt.Sprint(got) == want) != c.kept {
				t.Errorf("%s, %s: the results are %v; the key should be remembered: %v", c.name, verb, got, c.kept)
			}
		}
	}
}

func TestDeduplicateRemembersAPartitionThatStartsFarBehind(t *testing.T) {
	m := startMirrored(t, "deduplicate: {within: 1h}")
	m.pause(time.Hour) // the empty partition follows the wall clock
	written, before := m.Now().Add(-5*time.Hour), len(m.Output("out"))
	m.send("mirror", "x", written)
	m.send("mirror", "x", written)
	if n := len(m.Output("out")) - before; n != 1 {
		t.Errorf("%d records have passed", n)
	}
}
