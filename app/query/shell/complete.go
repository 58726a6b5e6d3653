package shell

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/app/query/display"
	"github.com/weirstream/weir/sql/check"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
)

// completionPatience limits the wait for the brokers after Tab.
const completionPatience = 5 * time.Second

// completer completes names and keywords after Tab. It caches the names for the statement that is
// being typed: kinds is the result of Shell.tables, and columns has the columns of each table.
type completer struct {
	kinds   map[string]string
	columns map[string][]check.DescribedColumn
}

var (
	lastWord    = regexp.MustCompile(`[\pL\pN_$]*$`)
	beforeTable = regexp.MustCompile(`(?i)(\b(FROM|JOIN|DESCRIBE|TABLE|VIEW|INTO)|^\s*DESC)\s+$`)
)

// complete returns the line before the word at the cursor, and what that word can become. earlier
// has the previous lines of the statement. before and after are the line around the cursor.
func (c *completer) complete(
	ctx context.Context, s *Shell, earlier syntax.Source, before, after string,
) (head string, words []string) {
	word := lastWord.FindString(before)
	// The cursor is inside a quoted name, so the word starts at the opening quote.
	if strings.Count(before, "`")%2 == 1 {
		word = before[strings.LastIndexByte(before, '`'):]
	}
	head = strings.TrimSuffix(before, word)
	// table is true where a table name is expected, and member after a dot.
	table, member := beforeTable.MatchString(string(earlier)+head), strings.HasSuffix(head, ".")
	// With nothing to complete, Tab inserts a space, because pasted text may be indented with tabs.
	if strings.TrimSpace(before) == "" || word == "" && !table && !member {
		return before, []string{" "}
	}
	ctx, cancel := context.WithTimeout(ctx, s.patience)
	defer cancel()
	if c.kinds == nil {
		c.kinds, _ = s.tables(ctx) // after an error, only topics or job views are missing
		c.columns = map[string][]check.DescribedColumn{}
	}
	if table {
		return head, matchingNames(word, slices.Collect(maps.Keys(c.kinds)))
	}
	words = matchingNames(word, c.columnNames(ctx, s, (earlier+syntax.Source(head+" "+after)).Words()))
	// Keywords are offered too, except after a dot. The editor inserts the common prefix of all
	// candidates, which must include the typed word. So keywords cannot be offered together with
	// columns that match only in another case, as Name does for na. Those columns then win, unless
	// the word is typed in capitals.
	if !member && (words == nil || strings.HasPrefix(words[0], word) || word == strings.ToUpper(word)) {
		if keywords := matchingKeywords(word); keywords != nil {
			words = append(keywords, slices.DeleteFunc(words, func(w string) bool { return !strings.HasPrefix(w, word) })...)
		}
	}
	slices.Sort(words)
	return head, slices.Compact(words)
}

// columnNames returns the columns of the tables that a statement names. Before it names one, they
// are the columns of all tables except topics and the views of a job, which would each need a
// request over the network.
func (c *completer) columnNames(ctx context.Context, s *Shell, statement []string) (names []string) {
	tables := slices.DeleteFunc(statement, func(word string) bool { return c.kinds[word] == "" })
	if len(tables) == 0 {
		tables = slices.DeleteFunc(slices.Collect(maps.Keys(c.kinds)),
			func(name string) bool { return isRemote(c.kinds[name]) })
	}
	for _, table := range tables {
		if _, known := c.columns[table]; !known {
			found, _ := s.columns(ctx, table, c.kinds[table]) // the query reports the error
			c.columns[table] = nil
			maps.Copy(c.columns, found)
		}
		for _, column := range c.columns[table] {
			names = append(names, column.Name)
		}
	}
	return names
}

// matchingNames returns the names that start with word, without those that would disturb the
// terminal. It quotes all of them if one needs it, because the editor inserts their common prefix.
// For the same reason, names in another case count only if no name has the typed case.
func matchingNames(word string, names []string) (found []string) {
	prefix, quote := strings.CutPrefix(word, "`")
	exact := slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) })
	for _, name := range slices.Sorted(slices.Values(names)) {
		fits := strings.HasPrefix(name, prefix) || !exact && strings.HasPrefix(strings.ToLower(name), strings.ToLower(prefix))
		if fits && display.Text(name) == name {
			found, quote = append(found, name), quote || syntax.QuoteName(name) != name
		}
	}
	for i := 0; quote && i < len(found); i++ {
		found[i] = "`" + strings.ReplaceAll(found[i], "`", "``") + "`"
	}
	return found
}

// matchingKeywords returns keywords and functions in the case of word.
func matchingKeywords(word string) (found []string) {
	for _, keyword := range append(syntax.Keywords(), function.Callable()...) {
		if rest, ok := strings.CutPrefix(strings.ToUpper(keyword), strings.ToUpper(word)); ok &&
			!strings.Contains(rest, " ") {
			if word != strings.ToUpper(word) {
				rest = strings.ToLower(rest)
			}
			found = append(found, word+rest)
		}
	}
	return found
}
