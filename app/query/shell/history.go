package shell

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/weirstream/weir/internal/formats/textfile"
	"github.com/weirstream/weir/sql/syntax"
)

// The limits of the history file, in statements and in bytes for each.
const historyLines, historyLineBytes = 1000, 16 << 10

// HistoryFile returns the path of the history, or "" for none.
func HistoryFile() string {
	if path, set := os.LookupEnv("WEIR_SQL_HISTORY"); set {
		return path
	}
	if home, err := os.UserHomeDir(); err == nil {
		return filepath.Join(home, ".weir_sql_history")
	}
	return ""
}

// history is a file with a statement on each line. Several shells may append to it.
type history struct {
	// path is empty after the first error.
	path string
	warn func(string)
}

// check turns the history off, with a warning, if err is not nil.
func (h *history) check(err error) {
	if err != nil {
		h.path = ""
		h.warn(fmt.Sprintf("the history is not saved: %v; WEIR_SQL_HISTORY names another file", err))
	}
}

// load returns the last statements, and removes the others from the file.
func (h *history) load() []string {
	const limit = 4 * historyLines * historyLineBytes
	text, err := textfile.Read(h.path, limit)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	h.check(err)
	lines := strings.FieldsFunc(string(text), unicode.IsControl)
	if len(lines) > historyLines && err == nil {
		lines = lines[len(lines)-historyLines:]
		h.check(os.WriteFile(h.path, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	}
	return lines
}

// save appends a statement, unless it may hold a secret.
func (h *history) save(line string) {
	if h.path == "" || len(line) > historyLineBytes || mayHoldSecret(syntax.Source(line)) {
		return
	}
	f, err := os.OpenFile(h.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err == nil {
		_, err = f.WriteString(line + "\n")
		err = errors.Join(err, f.Close())
	}
	h.check(err)
}

// plainOptions are the keys whose values are no secrets.
var plainOptions = []string{
	"connector", "topic", "topic-pattern", "format", "key.format", "value.format", "key.fields", "value.fields-include",
	"scan.startup.mode", "scan.startup.timestamp-millis", "scan.watermark.idle-timeout", "json.ignore-parse-errors",
	"weir.on_error", "weir.on_late", "weir.order", "weir.time.follow", "table.exec.state.ttl",
	"table.exec.source.idle-timeout", "table.local-time-zone", modeKey,
}

// optionKey matches 'key' = 'value' anywhere, in a WITH clause as well as in a query hint.
// credentials matches a URL that contains a user name, and so perhaps a password.
var (
	optionKey   = regexp.MustCompile(`'([^']*)' ?= ?'`)
	credentials = regexp.MustCompile(`://[^'/]*@`)
)

// mayHoldSecret reports whether a statement, given on one line, must stay out of the history file.
// That is so if it has an option that is not in plainOptions, or a URL with a user. It is also so
// for text that does not parse, such as a mistyped option or a pasted password.
func mayHoldSecret(line syntax.Source) bool {
	command, bad := syntax.ParseCommand(line)
	var statements []syntax.Statement
	if command == nil {
		statements, bad = syntax.Parse(line)
	}
	for _, s := range statements { // optionKey misses a SET that is written without quotes
		if set, ok := s.(*syntax.Option); ok && !slices.Contains(plainOptions, set.Key) {
			return true
		}
	}

	return bad != nil || credentials.MatchString(string(line)) ||
		slices.ContainsFunc(optionKey.FindAllStringSubmatch(string(line), -1), func(match []string) bool {
			return !slices.Contains(plainOptions, match[1])
		})
}
