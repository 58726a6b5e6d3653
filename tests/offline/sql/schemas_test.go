package sql

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/weirstream/weir/config"
)

func TestAvroAndMetadataAreWritten(t *testing.T) { runTestFile(t, "testdata/sinks_test.yaml") }

func TestAJobTakesItsColumnsFromOneVersion(t *testing.T) {
	server := srfake.New()
	defer server.Close()
	const first = `{"type":"record","name":"o","fields":[{"name":"n","type":"long"}`
	server.SeedSchema("in-value", 1, 1, sr.Schema{Schema: first + "]}"})
	server.SeedSchema("in-value", 2, 2, sr.Schema{Schema: first + `,{"name":"added","type":"int","default":0}]}`})
	url, dir := ", 'avro-confluent.url' = '"+server.URL()+"'", t.TempDir()
	for _, c := range []struct{ options, settings, want string }{
		{url + ", 'weir.schema.version' = '1'", "", "<nil>"},
		{", 'weir.schema.version' = '1'", "schema_registry: {url: '" + server.URL() + "'}", "<nil>"},
		{url + ", 'weir.schema.version' = '2'", "", "the query has 2"},
		{url + ", 'weir.schema.version' = '3'", "", "job.sql:1:14: the columns cannot be read"},
		{url + ", 'weir.schema.version' = 'latest'", "", "must not change"},
		{url, "", "must not change"},
		{", 'weir.schema.version' = '1'", "", "add 'avro-confluent.url'"},
	} {
		script := "CREATE TABLE i WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'avro-confluent'" + c.options + ");"
		must(t, os.WriteFile(filepath.Join(dir, "job.sql"),
			[]byte(script+strings.ReplaceAll(totals, " INT)", " BIGINT)")+"INSERT INTO copies SELECT * FROM i"), 0o600))
		_, err := config.Parse(filepath.Join(dir, "p.yaml"), []byte("version: 1\nsql: job.sql\n"+c.settings), nil)
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v, want %s", c.options, err, c.want)
		}
	}
}

func TestTheAdviceForARuleToEncryptWorks(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/versions") {
			fmt.Fprint(w, "[1]")
			return
		}
		fmt.Fprintf(w, `{"id":7,"version":1,"schema":%q,"ruleSet":{"domainRules":[{"name":"hide","type":"ENCRYPT"}]}}`,
			`{"type":"record","name":"c","fields":[{"name":"email","type":["null","string"]}]}`)
	}))
	defer server.Close()

	const advice = "'weir.ignore_encryption' = 'true'"
	for option, want := range map[string]string{"": advice, ", " + advice: "<nil>"} {
		script := `SET 'pipeline.name' = 'j';
CREATE TABLE signups (email STRING) WITH ('connector' = 'kafka', 'topic' = 'signups', 'format' = 'json');
CREATE TABLE customers (email STRING) WITH ('connector' = 'kafka', 'topic' = 'customers', 'format' = 'avro-confluent',
  'avro-confluent.url' = '` + server.URL + `', 'weir.schema.version' = '1'` + option + `);
INSERT INTO customers SELECT email FROM signups;
CREATE TABLE copies (email STRING) WITH ('connector' = 'kafka', 'topic' = 'copies', 'format' = 'json');
INSERT INTO copies SELECT email FROM customers;`
		c, err := config.Parse("job.sql", []byte(script), nil)
		must(t, err)
		if err := c.LoadSchemas(t.Context(), nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("with %q: got %v, want %s", option, err, want)
		}
	}
}

func TestOmitNamesItsMistakes(t *testing.T) {
	const file = "{version: 1, job: j, sources: {s: {topic: s}}, operators: {m: {from: s, map: {a: key}}}, sinks: " +
		"{o: {topic: o, %s}}}"
	for sink, want := range map[string]string{
		"from: s, omit: a": "no fixed fields", "from: m, omit: [b]": `no field "b"`, "from: m, omit: a": "no field is left",
	} {
		if _, err := config.Parse("p.yaml", fmt.Appendf(nil, file, sink), nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", sink, err, want)
		}
	}
}

func TestAnOptionChoosesTheTypeOfAnAvroField(t *testing.T) {
	server := srfake.New()
	defer server.Close()
	startWithSchemas(t, `SET pipeline.name=fields;
		CREATE TABLE a (n BIGINT, id STRING) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
		CREATE TABLE b WITH ('connector' = 'kafka', 'topic' = 'b', 'format' = 'avro-confluent', 'key.fields' = 'id',
		  'key.format' = 'avro-confluent', 'avro-confluent.url' = '`+server.URL()+`',
		  'weir.schema.fields.id' = 'uuid', 'weir.key_schema.fields.id' = 'uuid') AS SELECT * FROM a`)

	for subject, want := range map[string]string{"b-key": `"id".*"uuid"`, "b-value": `"n".*"long".*"id".*"uuid"`} {
		if got, _ := server.GetSchema(subject, 1); !regexp.MustCompile(want).MatchString(got.Schema.Schema) {
			t.Errorf("%s has the schema %s", subject, got.Schema.Schema)
		}
	}
}
