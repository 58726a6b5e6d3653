package docs

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/syntax"
)

const connectorPages = "docs/connectors/"

// optionCase is a table that accepts some options, and the pages that must have those.
type optionCase struct {
	pages []string
	// table continues "CREATE TABLE t".
	table string
	// prefixes are the starts of keys that package connector joins with a further literal.
	prefixes []string
}

var (
	topicPages = []string{"kafka.md", "formats.md", "debezium.md"}

	optionCases = []optionCase{
		{topicPages, topicTable + "'format' = 'json', 'scan.startup.mode' = 'timestamp', " +
			"'scan.bounded.mode' = 'timestamp')", []string{"json."}},
		{topicPages, topicTable + "'format' = 'csv', 'properties.group.id' = 'g')", []string{"csv."}},
		{topicPages, topicTable + "'format' = 'avro')", []string{"avro."}},
		{topicPages, topicTable + "'format' = 'avro-confluent')", []string{"avro-confluent."}},
		{topicPages, "(n INT PRIMARY KEY) WITH ('connector' = 'upsert-kafka', 'key.format' = 'json', " +
			"'value.format' = 'json')", []string{"key.json."}},
		{[]string{"jdbc.md"}, "(n INT PRIMARY KEY) WITH ('connector' = 'jdbc', 'lookup.cache' = 'PARTIAL')",
			[]string{"lookup.partial-cache.", "weir.lookup."}},
		{[]string{"filesystem.md"}, fileTable + "'format' = 'json')", []string{"json."}},
		{[]string{"filesystem.md"}, fileTable + "'format' = 'csv')", []string{"csv."}},
		{[]string{"filesystem.md"}, fileTable + "'format' = 'parquet', " +
			"'sink.partition-commit.policy.kind' = 'success-file')", []string{"sink.partition-commit."}},
		{[]string{"datagen.md"}, "(n INT, s STRING, t TIMESTAMP(3), q INT) WITH ('connector' = 'datagen', " +
			"'fields.q.kind' = 'sequence')", []string{"fields.n.", "fields.s.", "fields.t.", "fields.q."}},
		{[]string{"datagen.md"}, "(n INT) WITH ('connector' = 'print')", nil},
		{[]string{"pipeline.md"}, "(n INT) WITH ('connector' = 'pipeline')", nil},
	}

	stringLiteral = regexp.MustCompile("\"[^\"\n]*\"|`[^`]*`")
	optionName    = regexp.MustCompile(`[a-z][\w.-]*`)
)

const (
	topicTable = "(n INT) WITH ('connector' = 'kafka', "
	fileTable  = "(n INT, s STRING) PARTITIONED BY (s) WITH ('connector' = 'filesystem', "
)

// TestEachOptionIsOnItsConnectorPage offers each word in the string literals of package connector to
// that package as the key of an option. It thus finds a new option however the code takes it.
func TestEachOptionIsOnItsConnectorPage(t *testing.T) {
	words := connectorWords(t)
	for _, c := range optionCases {
		names := namesOnPages(t, c.pages...)
		table := probeOf(t, c.table)
		accepted := 0
		for _, prefix := range slices.Concat([]string{""}, c.prefixes) {
			for _, word := range words {
				if !table.takes(prefix, word) {
					continue
				}
				accepted++
				if !isNamed(names, prefix, word) {
					t.Errorf("the option %s%s is on none of the pages %v", prefix, word, c.pages)
				}
			}
		}
		if accepted == 0 {
			t.Errorf("the table %s takes no option", c.table)
		}
	}
}

// connectorWords returns the words in the string literals of package connector.
func connectorWords(t *testing.T) []string {
	words := map[string]bool{}
	for name, text := range sources(t, ".go") {
		if !strings.HasPrefix(name, "sql/connector/") || strings.HasSuffix(name, "_test.go") {
			continue
		}
		for _, literal := range stringLiteral.FindAllString(text, -1) {
			for _, word := range optionName.FindAllString(literal, -1) {
				words[word] = true
			}
		}
	}
	delete(words, "weir.") // TestEachPassedOptionIsOnAConnectorPage has the keys with this prefix
	return slices.Sorted(maps.Keys(words))
}

// probe asks package connector which options a table takes.
type probe struct{ table syntax.CreateTable }

func probeOf(t *testing.T, table string) probe {
	statements, err := syntax.Parse(syntax.Source("CREATE TABLE t " + table))
	if err != nil {
		t.Fatalf("%s: %v", table, err)
	}
	return probe{*statements[0].(*syntax.CreateTable)}
}

// takes reports whether the table has the option prefix+word. A word with a final dot stands for all
// keys that begin with it. Such a family counts once, and not for each of its members.
func (p probe) takes(prefix, word string) bool {
	key := prefix + word
	if strings.HasSuffix(word, ".") {
		family := strings.TrimSuffix(key, ".")
		return p.accepts(key+"other") && !p.accepts(family+"-other")
	}
	if !p.accepts(key) {
		return false
	}
	// In a family of ignored keys, an option of its own is one that is not ignored.
	return !p.accepts(key+"-other") || p.ignores(key+"-other") && !p.ignores(key)
}

func (p probe) accepts(key string) bool {
	isUnknown := func(e syntax.Error) bool { return strings.HasPrefix(e.Message, "unknown option") }
	return !slices.ContainsFunc(p.parseWith(key).Errors, isUnknown)
}

func (p probe) ignores(key string) bool {
	isIgnored := func(e syntax.Error) bool { return e.Message == "'"+key+"' is ignored" }
	return slices.ContainsFunc(p.parseWith(key).Warnings, isIgnored)
}

// parseWith returns the findings for the table with one further option.
func (p probe) parseWith(key string) (report syntax.Report) {
	table := p.table
	if !slices.ContainsFunc(table.Options, func(o syntax.Option) bool { return o.Key == key }) {
		table.Options = append(slices.Clone(table.Options), syntax.Option{Key: key, Value: "1"})
	}
	connector.Parse(&table, &report)
	return report
}

// namesOnPages returns the text of each code span in a table of the pages.
func namesOnPages(t *testing.T, pages ...string) (names []string) {
	for _, name := range pages {
		for _, line := range readPage(t, connectorPages+name).prose {
			if !strings.HasPrefix(line, "|") {
				continue
			}
			for _, span := range codeSpan.FindAllString(line, -1) {
				names = append(names, strings.Trim(span, "`"))
			}
		}
	}
	return names
}

// isNamed reports whether names has an option. After a prefix, any other prefix will do, because
// the formats share their options.
func isNamed(names []string, prefix, word string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		name = strings.TrimSuffix(name, "*")
		return name == prefix+word || prefix != "" && strings.HasSuffix(name, "."+word)
	})
}

// decidedByScript has the keys of sources and sinks that follow from the columns, the query and the
// options without "weir.", or that only a pipeline file can have.
var decidedByScript = []string{
	"from", "topic_pattern", "topic_from", "topics", "format", "key", "key_format", "key_type", "fields", "table",
	"column_types", "omit", "metadata", "headers_from", "headers_from_base64", "null_unless", "required",
	"not_null", "key_not_null", "keep_positions",
	"file", "settle", "fill", "start.group", "start.otherwise", "time.from", "time.unit", "time.disorder", "time.order",
	"schema.subject", "schema.text", "key_schema.subject", "key_schema.text",
	"schema.columns", "schema.read_defaults", "key_schema.columns", "key_schema.read_defaults",
	"csv.separator", "csv.null_text", "csv.columns", "view.key", "view.indexes", "view.aliases",
	"postgres.url", "postgres.username", "postgres.password", "postgres.table", "postgres.key",
	"mysql.url", "mysql.username", "mysql.password", "mysql.table", "mysql.key",
	"files.path", "files.format", "files.csv.separator", "files.csv.null_text", "files.csv.columns",
	"files.partition_by", "files.roll", "files.success",
	"iceberg.uri", "iceberg.catalog", "iceberg.namespace", "iceberg.table", "iceberg.key", "iceberg.properties",
	"deliver.api",
}

var (
	pipelineKey   = regexp.MustCompile("`(?:sources|sinks)\\.NAME\\.([\\w.]+)`")
	kafkaProperty = regexp.MustCompile("(?m)^\\| `([a-z.]+)` \\| `kafka\\.")
)

// TestEachPassedOptionIsOnAConnectorPage covers the options weir.KEY and properties.NAME, which
// package connector passes on to package config.
func TestEachPassedOptionIsOnAConnectorPage(t *testing.T) {
	names := namesOnPages(t, "kafka.md", "formats.md", "debezium.md", "jdbc.md", "filesystem.md", "deliver.md",
		"iceberg.md", "destinations.md")
	keys := pipelineKey.FindAllStringSubmatch(config.Reference(), -1)
	properties := kafkaProperty.FindAllStringSubmatch(config.Reference(), -1)
	if len(keys) == 0 || len(properties) == 0 {
		t.Fatalf("the configuration has %d keys and %d properties", len(keys), len(properties))
	}

	for _, m := range keys {
		isDecided := slices.ContainsFunc(decidedByScript, func(section string) bool { return isWithin(m[1], section) })
		isListed := slices.ContainsFunc(names, func(name string) bool { return isWithin(name, "weir."+m[1]) })
		if !isDecided && !isListed {
			t.Errorf("the option weir.%s is on no connector page, and not in decidedByScript", m[1])
		}
	}
	for _, m := range properties {
		if !slices.Contains(names, "properties."+m[1]) {
			t.Errorf("the option properties.%s is on no connector page", m[1])
		}
	}
}

// isWithin reports whether key is section, or a key below it.
func isWithin(key, section string) bool { return key == section || strings.HasPrefix(key, section+".") }
