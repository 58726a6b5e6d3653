package cli

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

const viewsScript = `SET 'pipeline.name' = 'job'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE orders (customer STRING, shop STRING, amount INT) WITH ('topic' = 'orders', STREAM);
CREATE TABLE customers (customer STRING PRIMARY KEY NOT ENFORCED, tier STRING) WITH ('topic' = 'customers', UPSERT);
CREATE TABLE tiers (tier STRING PRIMARY KEY NOT ENFORCED, total INT) WITH ('topic' = 'tiers', UPSERT);
CREATE TABLE shops (shop STRING PRIMARY KEY NOT ENFORCED, most INT) WITH ('topic' = 'shops', UPSERT);
CREATE VIEW totals AS SELECT customer, SUM(amount) AS total FROM orders GROUP BY customer;
INSERT INTO tiers SELECT tier, SUM(total) FROM totals t JOIN customers c ON t.customer = c.customer GROUP BY tier;
INSERT INTO shops SELECT shop, MAX(amount) FROM orders GROUP BY shop;
`

func editedScript(t *testing.T, replace ...string) string {
	const brokers = ", 'properties.bootstrap.servers' = '127.0.0.1:1'"
	file := editedCopy(t, viewsScript, append(replace, "STREAM", "'connector' = 'kafka', 'format' = 'json'"+brokers,
		"UPSERT", "'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json'"+brokers)...)
	if err := os.Rename(file, file+".sql"); err != nil {
		t.Fatal(err)
	}
	return file + ".sql"
}

func TestAPlanHasOneLineForEachViewThatChanges(t *testing.T) {
	old := editedScript(t)
	line := regexp.MustCompile(`(?m)^(\w+)   +(\S+)   `)
	internal := regexp.MustCompile(`-group|-join|-select|\.rows|\$|sql\(|::|\bl_|\br_|\{"`)
	for _, c := range []struct {
		edit        []string
		lines, says string
	}{
		{nil, "", "All views and tables are kept"},
		{[]string{"SUM(total)", "MAX(total)"}, "tiers computed", "the JOIN c of tiers"},
		{[]string{"MAX(amount)", "MAX(amount) + 1"}, "shops computed", "The other views"},
		{[]string{"MAX(amount)", "MAX(amount) + MIN(amount)"}, "shops migrated", "--accept-nulls=shops@ID "},
		{[]string{"MAX(amount)", "MIN(amount)"}, "shops dropped", "--drop-state=shops@ID "},
		{[]string{"INSERT INTO shops", "-- "}, "shops dropped", "--drop-state=shops@ID "},
		{
			[]string{"SELECT customer,", "SELECT shop AS customer,", "GROUP BY customer", "GROUP BY shop"},
			"totals incompatible, tiers computed", "would be refused",
		},
	} {
		_, out, errOut := weir(t, "plan", editedScript(t, c.edit...), "--against", old)
		var lines []string
		for _, m := range line.FindAllStringSubmatch(out, -1) {
			lines = append(lines, m[1]+" "+m[2])
		}
		if all := out + errOut; strings.Join(lines, ", ") != c.lines || !strings.Contains(all, c.says) ||
			internal.MatchString(all) {
			t.Errorf("%q: want the lines %q and %q, and no internal names:\n%s", c.edit, c.lines, c.says, all)
		}
	}

	if _, out, _ := weir(t, "plan", old, "--against", old, "--steps"); !strings.Contains(out, "totals-group") {
		t.Errorf("--steps lists no steps:\n%s", out)
	}
}
