package sql

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

func TestTheFlagJobIsEnoughAsAName(t *testing.T) {
	file := filepath.Join(t.TempDir(), "job.sql")
	must(t, os.WriteFile(file, []byte(`
		CREATE TABLE a (n INT) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
		CREATE TABLE b WITH ('connector' = 'filesystem', 'path' = '/lake', 'format' = 'json') AS SELECT n FROM a;
		INSERT INTO b SELECT -n FROM a`), 0o600))
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	config.AddFlags(flags)
	must(t, flags.Set("job", "shop"))

	deployed, err := config.Load(config.Options{File: file, Flags: flags})
	must(t, err)
	local, err := config.LoadLocal(file)
	must(t, err)

	for want, c := range map[string]*config.Config{"shop-b": deployed, "trial-b": local.Config} {
		if sinks := c.Spec.Sinks; sinks[0].Topic != want || sinks[1].Topic != want {
			t.Errorf("the topics are %s and %s, want %s", sinks[0].Topic, sinks[1].Topic, want)
		}
	}
}

// withLogins returns a job with the given sasl.jaas.config and basic-auth.user-info.
func withLogins(jaas, userInfo string) string {
	return `SET 'pipeline.name' = 'shop';
		CREATE TABLE a (n INT) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'avro-confluent',
		  'properties.security.protocol' = 'SASL_SSL', 'properties.sasl.mechanism' = 'PLAIN',
		  'properties.sasl.jaas.config' = '` + jaas + `', 'scan.bounded.mode' = 'latest-offset',
		  'avro-confluent.url' = 'http://127.0.0.1:1', 'avro-confluent.basic-auth.user-info' = '` + userInfo + `');
		CREATE TABLE b WITH ('topic' = 'b') LIKE a;
		INSERT INTO b SELECT n FROM a;`
}

func TestLoginsReachTheSettingsAndNoOutput(t *testing.T) {
	const module, password = "a.b.PlainLoginModule required username=me password=", `hunter2":; \${x}`
	t.Setenv("PASSWORD", password)
	t.Setenv("JAAS", module+`"hunter2\":; \\${x}";`)
	t.Setenv("USER_INFO", "me:"+password)

	for jaas, userInfo := range map[string]string{
		module + `"hunter2\":; \\$${x}";`: `me:hunter2":; \$${x}`,
		module + `''${PASSWORD}''`:        "${NO_SUCH_USER:me}:${PASSWORD}",
		"${JAAS}":                         "${USER_INFO}",
	} {
		c, err := config.Parse("job.sql", []byte(withLogins(jaas, userInfo)), nil)
		must(t, err)
		got := [...]string{c.Kafka.SASL.Username, c.Kafka.SASL.Password, c.SchemaRegistry.Username, c.SchemaRegistry.Password}
		if got != [...]string{"me", password, "me", password} || !c.Kafka.TLS.Enable || c.ScriptBound() != "end" {
			t.Errorf("%s gives %q, TLS %v and the bound %q", jaas, got, c.Kafka.TLS.Enable, c.ScriptBound())
		}

		shown := ask(t, withLogins(jaas, userInfo)+"EXPLAIN", nil, query.Options{}) + fmt.Sprint(c.Spec, c.Warnings)
		if strings.Contains(shown, "hunter2") || !strings.Contains(shown, "--until end") {
			t.Errorf("%s shows\n%s", jaas, shown)
		}
	}

	for _, script := range []string{
		withLogins("hunter2", "a:b"), withLogins("hunter2 required", "a:b"), withLogins(module+`"hunter2`, "a:b"),
		withLogins(module+`"a" hunter2="b"`, "a:b"), withLogins(module+`"${hunter2!}"`, "a:b"),
		withLogins(module+"a password=hunter2", "a:b"), withLogins(module+"a", "hunter2"),
		withLogins(module+"a", "a:${hunter2!}"),
	} {
		if _, err := config.Parse("job.sql", []byte(script), nil); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: the error is missing or shows the secret: %v", script, err)
		}
	}
}

func TestMetadataOfTablesWithKeys(t *testing.T) { runTestFile(t, "testdata/metadata_test.yaml") }

// Checkpoints store these texts. With other ones, a running job would have to give up its rows.
func TestStoredFormOfMetadata(t *testing.T) {
	c, err := config.Parse("job.sql", []byte(`SET pipeline.name=shop;
		CREATE TABLE t (k STRING PRIMARY KEY, n BIGINT METADATA FROM 'offset', pt AS PROCTIME())
		  WITH ('connector' = 'upsert-kafka', 'topic' = 't', 'key.format' = 'raw', 'value.format' = 'json');
		CREATE TABLE u (k STRING PRIMARY KEY, n BIGINT) WITH ('connector' = 'upsert-kafka', 'topic' = 'u',
		  'key.format' = 'raw', 'value.format' = 'json') AS SELECT k, n FROM t`), nil)
	must(t, err)
	stored, err := json.Marshal(c.Graph.Blueprint())
	must(t, err)

	const want = `"metadata":["offset as __weir_offset","timestamp as __weir_timestamp"]`
	if !strings.Contains(string(stored), want) {
		t.Errorf("the blueprint lacks %s:\n%s", want, stored)
	}
}

// The stored rows lack the metadata, so the job must not continue with nulls in its place.
func TestNewMetadataDoesNotFitStoredRows(t *testing.T) {
	const script = `SET pipeline.name=shop;
		CREATE TABLE t (k STRING PRIMARY KEY, n BIGINT %s)
		  WITH ('connector' = 'upsert-kafka', 'topic' = 't', 'key.format' = 'raw', 'value.format' = 'json');
		CREATE TABLE a (k STRING) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
		CREATE TABLE b WITH ('connector' = 'kafka', 'topic' = 'b', 'format' = 'json')
		  AS SELECT n FROM a JOIN t FOR SYSTEM_TIME AS OF PROCTIME() USING (k)`
	job, err := offline.Start(load(t, "job.sql", fmt.Sprintf(script, "")))
	must(t, err)
	appendAndCommit(t, job, "t", []record.Record{{Key: []byte("a"), Value: []byte(`{"k":"a","n":1}`)}})

	err = job.Restart(load(t, "job.sql", fmt.Sprintf(script, "METADATA FROM 'offset'")))
	if !strings.Contains(fmt.Sprint(err), "lack the metadata offset") {
		t.Errorf("the restart gives %v", err)
	}
}

func TestFailOnMissingField(t *testing.T) {
	job, err := offline.Start(load(t, "job.sql", `SET pipeline.name=shop;
		CREATE TABLE a (n INT, parts MAP<STRING, ARRAY<ROW<id INT>>>) WITH ('connector' = 'kafka', 'topic' = 'a',
		  'format' = 'json', 'json.fail-on-missing-field' = 'true', 'weir.on_error' = 'drop');
		CREATE TABLE b WITH ('connector' = 'kafka', 'topic' = 'b', 'format' = 'json') AS SELECT n FROM a`))
	must(t, err)

	for value, want := range map[string]int{
		`{"n":null,"parts":null}`: 1, `{"n":1,"parts":{"a":[{"id":null},null],"b":[]},"other":1}`: 1,
		`{"n":1}`: 0, "\ufeff {\"parts\":{}}": 0, `{"n":1,"parts":{"a": [{"id":1}, {}]}}`: 0, `{"n":`: 0,
	} {
		before := len(job.Output("b"))
		appendAndCommit(t, job, "a", []record.Record{{Value: []byte(value)}})
		if got := len(job.Output("b")) - before; got != want {
			t.Errorf("%s gives %d rows, want %d", value, got, want)
		}
	}
}
