package query

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/tests/kafkatest"
)

// transcript is an output that a test reads while the query writes it.
type transcript struct {
	mu   sync.Mutex
	text []byte
}

func (o *transcript) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.text = append(o.text, p...)
	return len(p), nil
}

func (o *transcript) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return string(o.text)
}

func (o *transcript) await(t *testing.T, want string) {
	t.Helper()
	for start := time.Now(); !strings.Contains(o.String(), want); time.Sleep(5 * time.Millisecond) {
		if time.Since(start) > kafkatest.Patience {
			t.Fatalf("expected %s in:\n%s", want, o)
		}
	}
}

// runInto writes the rows, the warnings and the error of a query to out.
func runInto(ctx context.Context, out io.Writer, script string, o Options) {
	o.Parts, o.Out, o.JSON = []Part{{Name: "query", Text: syntax.Source(script)}}, out, true
	o.Warn = func(text string) { fmt.Fprintln(out, "warning:", text) }
	if err := Run(ctx, o); err != nil {
		fmt.Fprintln(out, "error:", err)
	}
}

// follow starts a query. stop interrupts it.
func follow(t *testing.T, script string, o Options) (out *transcript, stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	out, stop = new(transcript), func() {
		cancel()
		running.Wait()
	}
	running.Go(func() { runInto(ctx, out, script, o) })
	t.Cleanup(stop)
	return out, stop
}

func wantFinal(t *testing.T, o Options, script, want string) {
	t.Helper()
	var out strings.Builder
	o.Final = true
	runInto(t.Context(), &out, script, o)
	if !strings.Contains(out.String(), want) {
		t.Errorf("%s gives:\n%.2000s\nexpected %s", script, &out, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func connect(t *testing.T, k *kafkatest.FakeCluster) Options {
	client, err := scan.Open(t.Context(), kafka.Options{Brokers: k.Brokers(), ControlTimeout: kafkatest.Patience})
	must(t, err)
	o := Options{Cluster: &Cluster{Client: client}}
	t.Cleanup(o.Close)
	return o
}

func at(partition int32, value string) kafkatest.Record {
	return kafkatest.Record{Partition: partition, Value: []byte(value)}
}

func TestAQueryFollowsCommittedRecords(t *testing.T) {
	t.Parallel()
	k := kafkatest.Fake(t)
	k.CreateExactTopic("views", 2)
	k.Produce("views", at(0, `{"page":"a"}`))
	txn := k.Transactional("writer").Begin().Write("views", at(1, `{"page":"aborted"}`))
	o := connect(t, k)
	wantFinal(t, o, "SELECT COUNT(*) n FROM views", `{"n":1}`)
	out, stop := follow(t, "SELECT page, COUNT(*) n FROM views GROUP BY page", o)
	out.await(t, `"n":1`)
	txn.Abort()
	txn.Begin().Write("views", at(1, `{"page":"a"}`)).Commit()
	out.await(t, `"n":2`)
	stop()
	if out.String() != `+ {"page":"a","n":1}`+"\n"+`- {"page":"a","n":1}`+"\n"+`+ {"page":"a","n":2}`+"\n" {
		t.Error(out)
	}
	wantFinal(t, o, "CREATE TABLE views (o BIGINT METADATA FROM 'offset'); SELECT * FROM views", `{"page":"a","o":2}`)
}

func TestWindowsCloseBesideAnEmptyPartition(t *testing.T) {
	t.Parallel()
	k := kafkatest.Fake(t)
	k.CreateExactTopic("views", 2)
	view := func(clock string) kafkatest.Record { return at(0, `{"ts":"2020-01-01 08:`+clock+`"}`) }
	k.Produce("views", view("00:01"), view("00:02"), view("01:30"))
	out, stop := follow(t, `SET 'table.exec.source.idle-timeout' = '100 ms'; CREATE TABLE views (WATERMARK FOR ts AS ts);
		SELECT MINUTE(window_start) m, COUNT(*) n FROM TUMBLE(views, ts, INTERVAL '1' MINUTE) GROUP BY window_start, window_end`,
		connect(t, k))
	out.await(t, `{"m":0,"n":2}`)
	k.Produce("views", view("00:03"), view("02:30"))
	out.await(t, `{"m":1,"n":1}`)
	out.await(t, "late records are left out: 1; for example offset 3 of views-0")
	stop()
	if strings.Contains(out.String(), `"m":2`) {
		t.Errorf("an open window was printed:\n%s", out)
	}
}

func TestALaterStartWarnsOfPartialTotals(t *testing.T) {
	t.Parallel()
	k := kafkatest.Fake(t)
	k.CreateExactTopic("views", 1)
	for _, ms := range []int64{1000, 3000} {
		k.Produce("views", kafkatest.Record{Value: []byte(`{"n":1}`), Time: time.UnixMilli(ms)})
	}

	o := connect(t, k)
	o.Final = true
	for _, c := range []struct {
		start, column string
		warns         bool
	}{{"2000", "SUM(n)", true}, {"1000", "SUM(n)", false}, {"2000", "n", false}} {
		var out strings.Builder
		runInto(t.Context(), &out, fmt.Sprintf(`CREATE TABLE views (n INT) WITH (
			'connector' = 'kafka', 'topic' = 'views', 'format' = 'json',
			'scan.startup.mode' = 'timestamp', 'scan.startup.timestamp-millis' = '%s');
			SELECT %s AS v FROM views`, c.start, c.column), o)

		if !strings.Contains(out.String(), `{"v":`) || strings.Contains(out.String(), "may be partial") != c.warns {
			t.Errorf("%+v gives:\n%s", c, &out)
		}
	}
}

func TestAFollowedTopicIsLookedUpInAFile(t *testing.T) {
	t.Parallel()
	k := kafkatest.Fake(t)
	k.CreateExactTopic("views", 1)
	k.Produce("views", at(0, `{"page":"a"}`))
	o := connect(t, k)
	o.Files = over(t, "t.csv", strings.NewReader("ID,Title\n"+strings.Repeat("a,Old\n", chunkRows+1)+"a,New")).Files
	out, _ := follow(t, `CREATE TABLE t (id STRING PRIMARY KEY, title STRING);
		SELECT title FROM views JOIN t FOR SYSTEM_TIME AS OF PROCTIME() ON page = id`, o)
	out.await(t, `+ {"title":"New"}`)
}

func TestACompactedTopicIsATable(t *testing.T) {
	t.Parallel()
	k := kafkatest.Fake(t)
	views := func(page string, n int) kafkatest.Record {
		return kafkatest.Record{Key: []byte(page), Value: fmt.Appendf(nil, `{"page":%q,"n":%d}`, page, n)}
	}
	for topic, policy := range map[string]string{"counts": "compact", "history": "delete"} {
		k.CreateExactTopic(topic, 1, "cleanup.policy="+policy)
		k.Produce(topic, views("a", 100), views("b", 50), views("a", 300), kafkatest.Record{Key: []byte("b")})
	}

	o := connect(t, k)
	for script, want := range map[string]string{
		"SELECT SUM(n) s FROM counts":                      `{"s":300}`,
		"SELECT * FROM counts LIMIT 3":                     `{"page":"a","n":300}`,
		"CREATE TABLE counts; SELECT SUM(n) s FROM counts": `{"s":450}`,
	} {
		var out strings.Builder
		o.Final = true
		runInto(t.Context(), &out, script, o)
		if got := strings.TrimSpace(out.String()); got != want {
			t.Errorf("%s gives %s, want %s", script, got, want)
		}
	}
	k.CreateExactTopic("people", 1, "cleanup.policy=compact")
	k.Produce("people", kafkatest.Record{Key: []byte("a"), Value: []byte(`{"id":"a","address":{"city":"Ulm"}}`)})
	wantFinal(t, o, "SELECT JSON_VALUE(address, '$.city') c FROM people", `{"c":"Ulm"}`)
	wantFinal(t, o, "SELECT SUM(n) s FROM history", `{"s":450}`)
	wantFinal(t, o, "SELECT SUM(n) s FROM history", "upsert-kafka")
}

func TestAQueryReadsMixedValuesOfACompactedTopicAsText(t *testing.T) {
	t.Parallel()
	k := kafkatest.Fake(t)
	k.CreateExactTopic("items", 1, "cleanup.policy=compact")
	for id, fields := range map[string]string{
		"a": `"code":7,"by":{"n":1,"vip":true,"ann@example.com":"x"},"tags":{"a@b.c":1},"r":{"v":1}`,
		"b": `"code":"x","by":{"n":2,"vip":false},"tags":{"d@e.f":"y"},"r":{"v":"z"}`,
	} {
		k.Produce("items", kafkatest.Record{Key: []byte(id), Value: fmt.Appendf(nil, `{"id":%q,%s}`, id, fields)})
	}

	o := connect(t, k)
	wantFinal(t, o, "SELECT id, code FROM items WHERE code = '7'", `{"id":"a","code":"7"}`)
	wantFinal(t, o, "SELECT SUM(items.`by`.n) s FROM items", `{"s":3}`)
	wantFinal(t, o, "SELECT id FROM items WHERE tags['d@e.f'] = 'y' AND r.v = 'z'", `{"id":"b"}`)
}

func TestQueriesOnlyRead(t *testing.T) {
	k := kafkatest.Fake(t, kfake.AllowAutoTopicCreation())
	k.CreateExactTopic("test-views", 2)
	k.Produce("test-views", at(0, `{"n":0}`), at(1, `{"n":2}`))
	var fetches atomic.Int64
	k.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		switch r := r.(type) {
		case *kmsg.FetchRequest:
			fetches.Add(1)
		case *kmsg.MetadataRequest:
			if len(r.Topics) > 0 && (r.AllowAutoTopicCreation || r.Version < 4) {
				t.Error("a metadata request may create topics")
			}
		case *kmsg.ApiVersionsRequest, *kmsg.ListOffsetsRequest, *kmsg.DescribeClusterRequest:
		case *kmsg.GetTelemetrySubscriptionsRequest, *kmsg.PushTelemetryRequest: // from the producer of this test
		default:
			t.Errorf("the brokers got a %T", r)
		}
		return nil, nil, false
	})
	t.Setenv("STAGE", "test")
	const tables = `CREATE TABLE v WITH ('connector' = 'kafka', 'topic' = '${STAGE}-views', 'format' = 'json',
			'properties.group.id' = 'g', 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead');
		CREATE TABLE w (n BIGINT) WITH ('connector' = 'kafka', 'topic' = 'absent', 'format' = 'json');
		INSERT INTO w SELECT n FROM v;`
	o := connect(t, k)
	wantFinal(t, o, tables+"SELECT 6 / n AS q FROM v", `{"q":3}`)
	wantFinal(t, o, tables+"SELECT n FROM w", "topic absent does not exist")
	wantFinal(t, o, "SELECT n FROM `test-view`", "did you mean test-views?")
	out, stop := follow(t, tables+"SELECT n FROM v", o)
	out.await(t, `{"n":2}`)
	stop()
	if names, err := o.Cluster.Topics(t.Context()); len(names) != 1 || fetches.Load() == 0 {
		t.Errorf("the topics are %v after %d fetches: %v", names, fetches.Load(), err)
	}
}

func TestColumnsComeFromTheRegistry(t *testing.T) {
	t.Parallel()
	k, server := kafkatest.Fake(t), srfake.New()
	defer server.Close()
	const first = `{"type":"record","name":"o","fields":[{"name":"total","type":{"type":"bytes","logicalType":"decimal","precision":5,"scale":2}},
		{"name":"ts","type":{"type":"long","logicalType":"timestamp-millis"}}`
	server.SeedSchema("orders-value", 1, 1, sr.Schema{Schema: first + "]}"})
	server.SeedSchema("orders-value", 2, 2, sr.Schema{
		Schema: first + `,{"name":"shop","type":"string","default":"web"}]}`,
	})
	k.CreateExactTopic("orders", 1)
	k.Produce("orders", at(0, "\x00\x00\x00\x00\x01\x02\x0a\x02"))
	o := connect(t, k)
	wantFinal(t, o, "SELECT * FROM orders", "--schema-registry")
	client, err := registry.New(registry.Options{URLs: []string{server.URL()}, Timeout: kafkatest.Patience})
	must(t, err)
	o.Cluster.Schemas = serde.NewCatalog(client, nil)
	wantFinal(t, o, "SELECT total * 3 AS t, YEAR(ts) y, shop FROM orders", `{"t":0.30,"y":1970,"shop":"web"}`)
	k.Produce("orders", at(0, "\x00\x00\x00\x00\x01\x7f"))
	const table = "CREATE TABLE o WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'avro-confluent'"
	wantFinal(t, o, table+"); SELECT * FROM o", "offset 1 of orders-0 fails")
	wantFinal(t, o, table+", 'weir.on_error' = 'drop'); SELECT COUNT(*) n FROM o", `{"n":1}`)
}

func TestABoundedTableEndsTheQuery(t *testing.T) {
	t.Parallel()
	k := kafkatest.Fake(t)
	k.CreateExactTopic("views", 1)
	k.Produce("views", at(0, `{"n":1}`))
	o := connect(t, k)

	for bound, want := range map[string]int{
		"'latest-offset'": 1,
		"'timestamp', 'scan.bounded.timestamp-millis' = '0'":              0,
		"'timestamp', 'scan.bounded.timestamp-millis' = '99999999999999'": 1,
	} {
		var out strings.Builder
		runInto(t.Context(), &out, "CREATE TABLE v (n INT) WITH ('connector' = 'kafka', 'topic' = 'views', "+
			"'format' = 'json', 'scan.bounded.mode' = "+bound+"); SELECT n FROM v", o)
		if out.String() != strings.Repeat("+ {\"n\":1}\n", want) {
			t.Errorf("%s gives %q, want %d rows", bound, &out, want)
		}
	}
}

func TestAQueryReadsAvroKeysAndUnframedValues(t *testing.T) {
	t.Parallel()
	const schema = `{"type":"record","name":"r","fields":[{"name":"id","type":"int"}]}`
	file := filepath.Join(t.TempDir(), "r.avsc")
	must(t, os.WriteFile(file, []byte(schema), 0o600))
	k, server := kafkatest.Fake(t), srfake.New()
	defer server.Close()
	server.SeedSchema("in-key", 1, 1, sr.Schema{Schema: schema})
	k.CreateExactTopic("in", 1)
	k.Produce("in", kafkatest.Record{Key: []byte{0, 0, 0, 0, 1, 14}, Value: []byte{6}})

	o := connect(t, k)
	table := "CREATE TABLE t (k_id INT, id INT) WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'avro', " +
		"'weir.schema.file' = " + syntax.QuoteString(file)
	wantFinal(t, o, table+"); SELECT id FROM t", `{"id":3}`)

	k.CreateExactTopic("bare", 1)
	k.Produce("bare", kafkatest.Record{Key: []byte{2, 14}, Value: []byte{1, 2}})
	wantFinal(t, connect(t, k), `CREATE TABLE t (k INT, v SMALLINT) WITH ('connector' = 'kafka', 'topic' = 'bare',
		'format' = 'raw', 'key.format' = 'avro', 'key.fields' = 'k', 'value.fields-include' = 'EXCEPT_KEY');
		SELECT * FROM t`, `{"k":7,"v":258}`)

	client, err := registry.New(registry.Options{URLs: []string{server.URL()}, Timeout: kafkatest.Patience})
	must(t, err)
	o.Cluster.Schemas = serde.NewCatalog(client, nil)
	wantFinal(t, o, table+", 'key.format' = 'avro-confluent', 'key.fields' = 'k_id', 'key.fields-prefix' = 'k_', "+
		"'value.fields-include' = 'EXCEPT_KEY'); SELECT * FROM t", `{"k_id":7,"id":3}`)
}
