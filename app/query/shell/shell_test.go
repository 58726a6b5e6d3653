package shell

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/sql/syntax"
)

// withOrders returns a shell with one file.
func withOrders(out io.Writer) *Shell {
	warn := func(text string) { fmt.Fprintln(out, "warning:", text) }
	in, _ := query.ReadFile("orders.csv", strings.NewReader("shop,total,Unit Price\nnorth,2,1\nnorth,3,1\n"), warn)
	return New(query.Options{Files: map[string]*query.Input{"orders": in}, Out: out, Warn: warn})
}

func TestPipedStatements(t *testing.T) {
	datadriven.RunTest(t, "testdata/piped", func(t *testing.T, d *datadriven.TestData) string {
		var out strings.Builder
		if err := withOrders(&out).Pipe(t.Context(), "stdin", strings.NewReader(d.Input)); err != nil {
			fmt.Fprintln(&out, err)
		}
		return out.String()
	})
}

func TestCompletion(t *testing.T) {
	for line, want := range map[string]string{
		"sel": "select", "SELECT * FROM ": "SELECT * FROM orders", "SELECT SUM(tot": "SELECT SUM(total",
		"SELECT o.s":     "SELECT o.shop",
		"SELECT `Unit P": "SELECT `Unit Price`", "SELECT COALES": "SELECT COALESCE",
		"SELECT sho": "SELECT shop|show", "": " ", "SELECT json_e": "SELECT json_exists",
	} {
		if head, words := new(completer).complete(t.Context(), withOrders(io.Discard), "", line, ""); head+
			strings.Join(words, "|") != want {
			t.Errorf("%q becomes %q and %q, want %q", line, head, words, want)
		}
	}
}

func TestTheHistoryHasNoSecrets(t *testing.T) {
	h := history{filepath.Join(t.TempDir(), "history"), func(text string) { t.Error(text) }}
	for _, text := range []syntax.Source{
		"CREATE TABLE t WITH ('topic' = 't', 'password'\n= /**/ 'hush');", "SET 'weir.kafka.sasl.password'='hush';", "hush;",
		"SET weir.kafka.sasl.password=hush;",
		"SET 'password' 'hush';", "SELECT /*+ OPTIONS('token' = 'hush') */ 1;", "SELECT 'postgres://u:hush@db';",
		"CREATE TABLE t -- hush\n WITH ('topic' = 't');", "SET 'table.local-time-zone' = 'UTC';",
	} {
		h.save(text.OneLine())
	}
	if got := h.load(); !slices.Equal(got, []string{
		"CREATE TABLE t WITH ('topic' = 't');", "SET 'table.local-time-zone' = 'UTC';",
	}) {
		t.Errorf("%q", got)
	}
	if info, err := os.Stat(h.path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("others can read the history: %v", err)
	}
}

func TestShowFunctions(t *testing.T) {
	var out strings.Builder
	if err := withOrders(&out).Pipe(t.Context(), "stdin", strings.NewReader("SHOW FUNCTIONS")); err != nil {
		t.Fatal(err)
	}

	got := strings.Join(strings.Fields(out.String()), " ")
	for text, want := range map[string]bool{"SUM aggregate": true, "SUBSTR scalar": true, "JSON_TIME": false, "+": false} {
		if strings.Contains(got, text) != want {
			t.Errorf("the list has %q: %v, want %v", text, !want, want)
		}
	}
}
