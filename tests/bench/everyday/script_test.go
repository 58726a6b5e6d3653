package everyday

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// script is a file of the directory scripts.
type script struct {
	name string
	// text has the input tables and then the file, without comments.
	text   string
	inputs []topic
	// updates is true if only the last result of each key counts.
	updates bool
	// doubles are the columns of the result that have the type DOUBLE.
	doubles []string
	aside   bool
}

// studied lists the scripts of kinds that Weir is known to be optimized for. None of them is set aside.
var studied = []string{
	"order-lines", "top-pages", "latest-shipments", "cdc-revenue", "order-payments", "currency-conversion",
	"card-spending", "card-testing",
}

// studiedLater lists the scripts that were set aside and then profiled. No open script takes their place.
var studiedLater = []string{"sales-rollup"}

var (
	comment      = regexp.MustCompile(`(?m)^--.*\n`)
	doubleColumn = regexp.MustCompile(`(\w+) DOUBLE\b`)
)

// readScripts returns all scripts in the order of their names.
func readScripts(t *testing.T) (all []*script) {
	files, err := filepath.Glob("scripts/*.sql")
	must(t, err)
	for _, file := range files {
		all = append(all, readScript(t, file))
	}
	setAside(all)
	return all
}

func readScript(t *testing.T, file string) *script {
	query := comment.ReplaceAllString(readFile(t, file), "")
	s := &script{name: strings.TrimSuffix(filepath.Base(file), ".sql"), updates: strings.Contains(query, "$UPSERT")}
	for _, column := range doubleColumn.FindAllStringSubmatch(query, -1) {
		s.doubles = append(s.doubles, column[1])
	}

	for _, input := range topics {
		if regexp.MustCompile(`(FROM|JOIN|TABLE) ` + input.name + `\b`).MatchString(query) {
			s.inputs = append(s.inputs, input)
			s.text += readFile(t, "tables/"+input.name+".sql")
		}
	}
	s.text += query
	return s
}

// setAside marks a third of the scripts: those whose names have the lowest SHA-256, except the studied ones.
func setAside(all []*script) {
	candidates := slices.DeleteFunc(slices.Clone(all), func(s *script) bool { return slices.Contains(studied, s.name) })
	slices.SortFunc(candidates, func(a, b *script) int {
		first, second := sha256.Sum256([]byte(a.name)), sha256.Sum256([]byte(b.name))
		return bytes.Compare(first[:], second[:])
	})
	for _, s := range candidates[:len(all)/3] {
		s.aside = !slices.Contains(studiedLater, s.name)
	}
}

// group returns the word for which SCRIPTS selects s and its like.
func (s *script) group() string {
	if s.aside {
		return "aside"
	}
	return "open"
}

func (s *script) topicNames() (names []string) {
	for _, input := range s.inputs {
		names = append(names, input.name)
	}
	return names
}

// statements returns the job that both systems run. name is its consumer group and its result topic.
func (s *script) statements(broker, registry, name string) []string {
	servers := fmt.Sprintf("'properties.bootstrap.servers' = '%s'", broker)
	// Flink needs these options for exactly-once. They are Weir's defaults.
	sink := fmt.Sprintf(`%s, 'topic' = '%s', 'value.format' = 'json', 'sink.delivery-guarantee' = 'exactly-once',
  'sink.transactional-id-prefix' = '%[2]s', 'properties.transaction.timeout.ms' = '300000'`, servers, name)

	text := strings.NewReplacer(
		"$SOURCE", fmt.Sprintf("%s, 'properties.group.id' = '%s'", servers, name),
		"$APPEND", "'connector' = 'kafka', "+sink,
		"$UPSERT", "'connector' = 'upsert-kafka', 'key.format' = 'json', "+sink,
		"$REGISTRY", registry,
	).Replace(s.text)

	var all []string
	for statement := range strings.SplitSeq(strings.TrimSuffix(text, ";\n"), ";\n") {
		all = append(all, strings.TrimSpace(statement))
	}
	return all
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
