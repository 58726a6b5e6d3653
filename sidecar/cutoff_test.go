package sidecar_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// salesBench has sales whose event times are seconds since 1970. Their Kafka timestamps are decades
// later, as in a topic that was loaded with history.
type salesBench struct {
	*bench
	fake *kafkatest.FakeCluster
	// startTime is after the Kafka timestamps of the records that skip writes, and before all others.
	startTime time.Time
	log       bytes.Buffer
	// format and timing are the format and the time of the source.
	format, timing string
}

func newSalesBench(t *testing.T) *salesBench {
	t.Helper()
	b := &salesBench{fake: kafkatest.Fake(t), startTime: time.Now().Add(-time.Hour).UTC()}
	b.bench = newBench(t, b.fake.Endpoint, statestore.Memory)
	b.format, b.timing = "json", "from: at, unit: s, disorder: 5s"
	b.in = b.e.CreateTopic("sales", 1)
	b.settings.Logger = slog.New(slog.NewTextHandler(&b.log, nil))
	return b
}

// use sets a pipeline that writes the end and the field n of each row of the operator called last.
func (b *salesBench) use(start, last, operators string) {
	b.t.Helper()
	b.settings.Graph = b.graphOf(`
sources:
  s: {topic: %s, format: %s, start: %s, time: {%s}, on_late: fail}
operators: {%s, shown: {from: %s, map: {end: int(window_end / 1000), n: n}}}
sinks: {out: {from: shown, topic: %s}}`, b.in, b.format, start, b.timing, operators, last, b.copies)
}

func salesCount(name, options string) string {
	return fmt.Sprintf(`%s: {from: s, key: key, aggregate: {n: count()}, %s}`, name, options)
}

// salesOfATable counts the rows that a table with a row for each sale has in each window.
func salesOfATable(window string) string {
	return `t: {from: s, key: at, map: {at: at * 1000}, table: true},
  r: {from: t, key: '"k"', window: ` + window + `, window_rows: {time: at}},
  c: {from: r, key: key, window: {size: 1ms}, aggregate: {n: count(), end: max(window_end)}},
  w: {from: c, map: {window_end: end, n: n}}`
}

func (b *salesBench) write(timestamp time.Time, seconds []int) {
	for _, s := range seconds {
		value := fmt.Appendf(nil, `{"at":%d}`, s)
		if b.format != "json" {
			value = binary.AppendVarint(nil, int64(s))
		}
		b.e.Produce(b.in, kafkatest.Record{Key: []byte("k"), Value: value, Time: timestamp})
	}
}

func (b *salesBench) useAvro() {
	const schema = `{"type":"record","name":"Sale","fields":[{"name":"at","type":"long"}]}`
	file := filepath.Join(b.t.TempDir(), "sale.avsc")
	if err := os.WriteFile(file, []byte(schema), 0o600); err != nil {
		b.t.Fatal(err)
	}
	b.format = fmt.Sprintf("avro, schema: {file: %q}", file)
}

// refuseFetchesAt makes the brokers fail each fetch that begins at an offset.
func (b *salesBench) refuseFetchesAt(offset int64) {
	b.fake.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		b.fake.KeepControl()
		topics := r.(*kmsg.FetchRequest).Topics
		if len(topics) == 0 || topics[0].Partitions[0].FetchOffset != offset {
			return nil, nil, false
		}

		response := r.ResponseKind().(*kmsg.FetchResponse)
		response.ErrorCode = kerr.InvalidRecord.Code
		return response, nil, true
	})
}

func (b *salesBench) skip(seconds ...int) { b.write(b.startTime.Add(-time.Hour), seconds) }
func (b *salesBench) sell(seconds ...int) { b.write(time.Now(), seconds) }

// runUntil runs the job until it has committed a checkpoint, and the given number of rows in all.
func (b *salesBench) runUntil(rows int) {
	b.t.Helper()
	b.start()
	b.awaitCommit()

	b.produced = rows
	b.awaitCopies()
	b.stop()
}

// want compares the rows, as END:N, and the warning of a job that has ended.
func (b *salesBench) want(rows, warning string) {
	b.t.Helper()
	var values []string
	for row := range strings.FieldsSeq(rows) {
		end, n, _ := strings.Cut(row, ":")
		values = append(values, fmt.Sprintf(`{"end":%s,"n":%s}`, end, n))
	}
	b.wantCopies(values...)

	for _, cause := range []string{"window_skipped", "window_partial"} {
		if strings.Contains(b.log.String(), "cause="+cause) != (cause == warning) {
			b.t.Errorf("want the warning %q, and the log is:\n%s", warning, &b.log)
		}
	}
}

func TestEveryKindOfWindowIsSkippedIfTheStartCutsIt(t *testing.T) {
	const hopping = "window: {size: 20s, every: 10s}"

	for name, c := range map[string]struct{ operators, want string }{
		"tumbling":    {salesCount("w", "window: {size: 10s}"), "40:2 50:1"},
		"hopping":     {salesCount("w", hopping), "50:3 60:1"},
		"cumulative":  {salesCount("w", "window: {size: 20s, step: 10s}"), "50:1 60:1"},
		"session":     {salesCount("w", "window: {gap: 5s}"), "50:1"},
		"provisional": {salesCount("w", "window: {size: 10s}, emit: every_update"), "40:1 40:2 50:1"},
		"top": {`t: {from: s, key: key, window: {size: 10s}, top: {n: 5, by: at}},
  w: {from: t, map: {window_end: window_end, n: len(top)}}`, "40:2 50:1"},
		"hops of a table":     {salesOfATable("{size: 20s, every: 10s}"), "50:3 60:1"},
		"sessions of a table": {salesOfATable("{gap: 5s}"), "50:1"},
		"behind a join": {`other: {from: s, filter: "true"},
  j: {from: s, key: key, join: {with: other, key: key, between: [0s, 10s], select: {at: left.at}}},
  w: {from: j, key: key, window: {size: 10s}, aggregate: {n: count()}}`, "50:1"},
		"behind a window": {salesCount("h", hopping) + `,
  w: {from: h, key: key, window: {size: 25s}, aggregate: {n: sum(n)}}`, "75:1"},
	} {
		virtual.Subtest(t, name, func(t *testing.T) {
			b := newSalesBench(t)
			b.skip(11, 20, 18)
			b.sell(25, 30, 33, 45)
			b.use(b.startTime.Format(time.RFC3339), "w", c.operators)

			b.settings.Until = "end"
			b.finishes()
			b.want(c.want, "window_skipped")
			b.finishes()
		})
	}
}

func TestEveryLaterStartSkipsItsFirstWindowAfterARestart(t *testing.T) {
	for _, start := range []string{"latest", "-1h", "{group: old}"} {
		virtual.Subtest(t, start, func(t *testing.T) {
			b := newSalesBench(t)
			b.skip(21)
			b.e.CommitGroupOffsets("old", kafkatest.GroupOffset{Topic: b.in, Offset: 1})
			b.use(start, "w", salesCount("w", "window: {size: 10s}"))
			b.runUntil(0)

			b.use("earliest", "renamed", salesCount("renamed", "window: {size: 10s}, previously: w"))
			b.settings.Subtasks = 3
			b.runUntil(0)
			if _, err := sidecar.CreateSavepoint(t.Context(), b.settings, "now", func(string, int64) {}); err != nil {
				t.Fatal(err)
			}

			b.sell(25, 30)
			s := &b.settings
			s.Restore.Savepoint = s.Job + "/now"
			s.Job, s.Group, s.Ledger, s.Until = "fork", "fork", "fork-ledger", "end"
			b.finishes()
			b.want("40:1", "window_skipped")
		})
	}
}

func TestOnlyIncompleteWindowsAreReported(t *testing.T) {
	tumbling := salesCount("w", "window: {size: 10s}")

	for name, c := range map[string]struct {
		prepare       func(*salesBench)
		want, warning string
	}{
		"start between windows": {func(b *salesBench) { b.skip(19); b.sell(20, 30) }, "30:1 40:1", ""},
		"nothing is skipped":    {func(b *salesBench) { b.sell(25) }, "30:1", ""},
		"invalid records before the start": {func(b *salesBench) {
			b.skip(21)
			invalid := make([]kafkatest.Record, 1500)
			for i := range invalid {
				invalid[i] = kafkatest.Record{Key: []byte("k"), Value: []byte("{"), Time: b.startTime.Add(-time.Hour)}
			}
			b.e.Produce(b.in, invalid...)
			b.sell(25, 30)
		}, "40:1", "window_skipped"},
		"partial windows": {func(b *salesBench) {
			b.skip(21)
			b.sell(25, 30)
			b.timing += ", partial_windows: write"
			b.use("-1h", "w", tumbling)
		}, "30:1 40:1", "window_partial"},
		"a time in the future before the start": {func(b *salesBench) {
			b.skip(9_000_000_000)
			b.sell(8_000_000_000)
			b.timing += ", ahead: 100000d"
			b.use("-1h", "w", tumbling)
		}, "8000000010:1", "window_partial"},
		"Avro": {func(b *salesBench) {
			b.useAvro()
			b.e.Produce(b.in, kafkatest.Record{Value: []byte{0xff}, Time: b.startTime.Add(-time.Hour)})
			b.skip(21)
			b.sell(25, 30)
			b.use("-1h", "w", tumbling)
		}, "40:1", "window_skipped"},
		"unreadable records before the start": {func(b *salesBench) {
			old := kafkatest.Record{Value: []byte(`{"at":21}`), Time: b.startTime.Add(-time.Hour)}
			b.e.Produce(b.in, slices.Repeat([]kafkatest.Record{old}, 1500)...)
			b.sell(25)
			b.refuseFetchesAt(500)
		}, "30:1", "window_partial"},
		"retention": {func(b *salesBench) {
			b.sell(21, 25)
			if err := b.fake.DeleteRecords(b.in, 0, 1); err != nil {
				b.t.Fatal(err)
			}
		}, "30:1", "window_partial"},
		"top with until": {func(b *salesBench) {
			b.skip(21)
			b.sell(25, 30)
			b.use("-1h", "w", `t: {from: s, key: key, top: {n: 5, by: at, until: "(at - at % 10 + 10) * 1000"}},
  w: {from: t, map: {window_end: timestamp + 1, n: len(top)}}`)
		}, "30:1 40:1", "window_partial"},
		"bound": {func(b *salesBench) {
			b.skip(21)
			b.sell(25)
			b.use("earliest", "w", tumbling)
			b.settings.Until = b.startTime.Format(time.RFC3339)
		}, "30:1", "window_partial"},
	} {
		virtual.Subtest(t, name, func(t *testing.T) {
			b := newSalesBench(t)
			b.use("-1h", "w", tumbling)
			b.settings.Until = "end"
			c.prepare(b)

			b.finishes()
			b.want(c.want, c.warning)
		})
	}
}

func TestAnAddedWindowSkipsItsPartialPeriod(t *testing.T) {
	const plain = `plain: {from: s, map: {window_end: "0", n: at}}`
	for name, c := range map[string]struct {
		// untimed is true if the source gains its event time with the window.
		untimed, deleted      bool
		option, want, warning string
	}{
		"stored time":     {want: "0:21 40:1", warning: "window_skipped"},
		"gained time":     {untimed: true, want: "0:21 40:1", warning: "window_skipped"},
		"deleted records": {untimed: true, deleted: true, want: "0:21 40:1", warning: "window_skipped"},
		"partial windows": {option: ", partial_windows: write", want: "0:21 30:1 40:1", warning: "window_partial"},
	} {
		virtual.Subtest(t, name, func(t *testing.T) {
			b := newSalesBench(t)
			b.sell(21)
			b.use("earliest", "plain", plain)
			if c.untimed {
				b.settings.Graph = b.graphOf(`
sources: {s: {topic: %s, format: json}}
operators: {%s}
sinks: {out: {from: shown, topic: %s}}`, b.in, `shown: {from: s, map: {end: "0", n: at}}`, b.copies)
			}
			b.runUntil(1)

			b.sell(25, 35, 50)
			if c.deleted {
				if err := b.fake.DeleteRecords(b.in, 0, 1); err != nil {
					t.Fatal(err)
				}
			}
			b.timing += c.option
			b.use("earliest", "w", salesCount("w", "window: {size: 10s}"))
			b.runUntil(len(strings.Fields(c.want)))
			b.want(c.want, c.warning)
		})
	}
}

// The rows of a window arrive together, so a new step that only groups them lacks none.
func TestANewReaderOfAnOpenWindowSkipsNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newSalesBench(t)
		counts := salesCount("h", "window: {size: 10s}")
		b.sell(21, 25)
		b.use("earliest", "h", counts)
		b.runUntil(0)

		b.sell(28, 40)
		b.use("earliest", "w", counts+`,
  c: {from: h, key: key, window: {size: 1ms}, aggregate: {n: sum(n), end: max(window_end)}},
  w: {from: c, map: {window_end: end, n: n}}`)
		b.runUntil(1)
		b.want("30:3", "")
	})
}

func TestTheWarningComesInTimeToKeepACutWindow(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newSalesBench(t)
		tumbling := salesCount("w", "window: {size: 10s}")
		b.skip(21)
		b.sell(25)
		b.use("-1h", "w", tumbling)

		b.start()
		b.e.Until("the warning", func(context.Context) error {
			status := b.job.Status()
			if all := fmt.Sprint(status.ExplainedNotices(false)); !strings.Contains(all, "time.partial_windows: write") {
				return errors.New(all)
			}
			return nil
		})
		b.stop()

		plain := b.timing
		b.timing += ", partial_windows: write"
		b.use("-1h", "w", tumbling)
		b.sell(26)
		b.runUntil(0)

		b.timing = plain // a running window never begins to skip
		b.use("-1h", "w", tumbling)
		b.sell(40)
		b.runUntil(1)
		b.want("30:2", "window_partial")
	})
}

func TestALaterStartNamesTheOperatorsWithoutWindowsOnce(t *testing.T) {
	virtual.Test(t, testALaterStartNamesTheOperatorsWithoutWindowsOnce)
}

func testALaterStartNamesTheOperatorsWithoutWindowsOnce(t *testing.T) {
	for start, want := range map[string]int{"-1h": 1, "latest": 1, "earliest": 0} {
		b := newSalesBench(t)
		b.skip(21)
		b.use(start, "w", `daily: {from: s, key: int(at / 86400), aggregate: {n: count()}},
  w: {from: daily, map: {window_end: "0", n: n}}`)

		b.settings.Until = "end"
		b.finishes()
		b.finishes()
		if got := strings.Count(b.log.String(), "operators=[daily]"); got != want {
			t.Errorf("start %s: %d warnings, want %d:\n%s", start, got, want, &b.log)
		}
	}
}

func TestEveryInstanceSkipsACutWindowUnderANewCoordinator(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newSalesBench(t)
		g := newEnsemble(t, b.e, 3, 3).steady()
		b.skip(100)
		b.use("latest", "w", `w: {from: s, key: at % 20, window: {size: 100s}, aggregate: {n: count()}}`)
		for _, m := range g.members {
			m.settings.Graph = b.settings.Graph
		}

		g.startAll()
		first := g.role(jobstatus.RoleCoordinator)
		first.ready()
		first.stop()
		first.start()
		first.ready() // the other two could finish the test before it has rejoined

		for second := 101; second <= 120; second++ {
			b.sell(second)
		}
		b.sell(200, 400)
		b.produced = 1
		b.awaitCopies()

		g.stopAll()
		b.wantCopies(`{"end":300,"n":1}`)
	})
}
