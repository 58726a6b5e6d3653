package everyday

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// script is a file of the directory scripts, long or steady.
type script struct {
	name string
	// text has the input tables and then the file, without comments.
	text        string
	inputs      []topic
	outputs     []output
	long, aside bool
	// prefix begins the names of the input topics.
	prefix string
}

// output is a table that a script inserts into.
type output struct {
	name string
	// updates is true if only the last result of each key counts.
	updates bool
	// doubles are the columns that have the type DOUBLE.
	doubles []string
}

// suffix follows the name of the job in the name of the table's topic.
func (o output) suffix() string { return "-" + o.name }

// aside lists the scripts that nobody profiles. Most were drawn by the lowest SHA-256 of their names,
// among those that Weir was not optimized for. The four joins of Debezium tables were written to be set
// aside. Remove a script from the list before you study it.
var aside = strings.Fields(`best-sellers cdc-category-leaders cdc-debtors cdc-dunning cdc-largest-claims cdc-used-credit
	click-cleanup daily-funnel notifications reconciliation sensor-jumps unique-clicks unpaid-orders user-sessions
	billing-index credit-control payment-risk`)

var (
	comment       = regexp.MustCompile(`(?m)^--.*\n`)
	doubleColumn  = regexp.MustCompile(`(\w+) DOUBLE\b`)
	outputTable   = regexp.MustCompile(`CREATE TABLE (\w+) ([^;]*)\$(APPEND|UPSERT)`)
	statementText = regexp.MustCompile(`(?s)\s*(EXECUTE STATEMENT SET .*END|.*?);\n`)
)

// readScripts returns the short scripts and then the long ones, each in the order of their names.
func readScripts(t *testing.T) (all []*script) {
	for _, dir := range []string{"scripts", "long"} {
		files, err := filepath.Glob(dir + "/*.sql")
		must(t, err)
		for _, file := range files {
			all = append(all, readScript(t, file, topics))
		}
	}
	return all
}

func readScript(t *testing.T, file string, inputs []topic) *script {
	query := comment.ReplaceAllString(readFile(t, file), "")
	name := strings.TrimSuffix(filepath.Base(file), ".sql")
	s := &script{name: name, long: filepath.Dir(file) == "long", aside: slices.Contains(aside, name)}
	for _, table := range outputTable.FindAllStringSubmatch(query, -1) {
		o := output{name: table[1], updates: table[3] == "UPSERT"}
		for _, column := range doubleColumn.FindAllStringSubmatch(table[2], -1) {
			o.doubles = append(o.doubles, column[1])
		}
		s.outputs = append(s.outputs, o)
	}

	for _, input := range inputs {
		if regexp.MustCompile(`(FROM|JOIN|TABLE) ` + input.name + `\b`).MatchString(query) {
			s.inputs = append(s.inputs, input)
			s.text += readFile(t, "tables/"+input.name+".sql")
		}
	}
	s.text += query
	return s
}

// group returns the word for which SCRIPTS selects s and its like.
func (s *script) group() string {
	switch {
	case s.long && s.aside:
		return "long-aside"
	case s.long:
		return "long"
	case s.aside:
		return "aside"
	}
	return "open"
}

func (s *script) topicNames() (names []string) {
	for _, input := range s.inputs {
		names = append(names, s.prefix+input.name)
	}
	return names
}

// statements returns the job that both systems run. name is its consumer group, and begins the names
// of its result topics.
func (s *script) statements(broker, registry, name string) (all []string) {
	servers := fmt.Sprintf("'properties.bootstrap.servers' = '%s'", broker)
	text := strings.NewReplacer(
		"$SOURCE", fmt.Sprintf("%s, 'properties.group.id' = '%s'", servers, name),
		"$REGISTRY", registry, "'topic' = '", "'topic' = '"+s.prefix,
	).Replace(s.text)
	for _, o := range s.outputs {
		text = o.connect(text, servers, name+o.suffix())
	}

	for _, statement := range statementText.FindAllStringSubmatch(text, -1) {
		all = append(all, statement[1])
	}
	return all
}

// connect fills in the options of o, which must be the first table in text that lacks them.
func (o output) connect(text, servers, topic string) string {
	// Flink needs these options for exactly-once. They are Weir's defaults.
	sink := fmt.Sprintf(`%s, 'topic' = '%s', 'value.format' = 'json', 'sink.delivery-guarantee' = 'exactly-once',
  'sink.transactional-id-prefix' = '%[2]s', 'properties.transaction.timeout.ms' = '300000'`, servers, topic)
	if o.updates {
		return strings.Replace(text, "$UPSERT", "'connector' = 'upsert-kafka', 'key.format' = 'json', "+sink, 1)
	}
	return strings.Replace(text, "$APPEND", "'connector' = 'kafka', "+sink, 1)
}

func readFile(t *testing.T, name string) string {
	text, err := os.ReadFile(name)
	must(t, err)
	return string(text)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
