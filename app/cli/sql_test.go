package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
)

func TestSQLCommand(t *testing.T) {
	kafka := kafkatest.Fake(t)
	kafka.CreateExactTopic("views", 2)
	kafka.Produce("views", kafkatest.Record{Value: []byte(`{"n":2}`)}, kafkatest.Record{Key: []byte("deleted")},
		kafkatest.Record{Partition: 1, Value: []byte(`{"n":0}`)})
	brokers := "--brokers=" + kafka.Brokers()[0]
	t.Chdir(t.TempDir())
	if err := os.WriteFile("v.sql", []byte("\nCREATE VIEW v AS SELECT 7 AS n -- no semicolon"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args   []string
		status int
		want   string
	}{
		{[]string{"SELECT COUNT(*), SUM(n) s FROM views", brokers, "--final", "-ojsonl"}, exitFine, `{"EXPR$0":2,"s":2}`},
		{[]string{"SELECT 1 / n FROM views", brokers}, exitDecide, "offset 0 of views-1"},
		{[]string{"SELECT n FROM absent", brokers}, exitUsage, "query:1:15: "},
		{[]string{"-f", "v.sql", "SELECT n FROM v"}, exitFine, "+ 7"},
		{[]string{"-f", "v.sql", "SELECT m FROM v"}, exitUsage, "query:1:8: unknown column m"},
		{[]string{"-f", "v.sql"}, exitUsage, "nothing to run"},
		{[]string{"SHOW CREATE TABLE views", brokers}, exitFine, "n BIGINT"},
		{[]string{"SHOW TOPICS"}, exitUsage, "--brokers"},
		{[]string{"v.sql"}, exitUsage, "-f v.sql"},
		{[]string{"SELECT 1", "--input", "t"}, exitUsage, "TABLE=FILE"},
		{[]string{"--input", "t=-"}, exitUsage, "give a query"},
	} {
		if status, out, errOut := weir(t, append([]string{"sql"}, c.args...)...); status != c.status ||
			!strings.Contains(out+errOut, c.want) {
			t.Errorf("%q ends with %d, want %d and %q:\n%s%s", c.args, status, c.status, c.want, out, errOut)
		}
	}
}

func TestCommandsTakeTheSQLJobOfInit(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range [][2]string{
		{"init job.sql", "wrote job.sql"}, {"validate job.sql", "fine"}, {"test", "2 of 2"},
		{"plan job.sql --against job.sql --steps", "per_page-group"},
		{"plan job.sql --partitions page-views=1,page-view-counts=1,page-views-dead=1", ": per_page-group: The input"},
	} {
		if status, out, errOut := weir(t, strings.Fields(c[0])...); status != exitFine || !strings.Contains(out, c[1]) {
			t.Errorf("%s ends with %d, want %q:\n%s%s", c[0], status, c[1], out, errOut)
		}
	}
}
