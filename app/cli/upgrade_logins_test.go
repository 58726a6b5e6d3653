package cli

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/sidecar/upgrade"
)

const twoDatabases = `SET 'pipeline.name' = 'j';
CREATE TABLE orders (id INT, at_once AS PROCTIME()) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE names (id INT PRIMARY KEY NOT ENFORCED, name STRING) WITH ('connector' = 'jdbc', 'url' = '%[1]s', 'table-name' = 'names');
CREATE TABLE named (id INT, name STRING) WITH ('connector' = 'jdbc', 'url' = '%[1]s', 'table-name' = 'named');
INSERT INTO named SELECT o.id, name FROM orders o JOIN names FOR SYSTEM_TIME AS OF o.at_once AS n ON o.id = n.id;`

func TestAnUpgradeFindsTheDatabasesThatCannotBeChecked(t *testing.T) {
	dir := t.TempDir()
	if status, _, errOut := weir(t, "certs", "init", dir+"/certs", "--name", "db"); status != exitFine {
		t.Fatal(errOut)
	}
	withoutTLS, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer withoutTLS.Close()
	go func() {
		for c, err := withoutTLS.Accept(); err == nil; c, err = withoutTLS.Accept() {
			if _, err := c.Read(make([]byte, 8)); err == nil {
				fmt.Fprint(c, "N")
			}
			c.Close()
		}
	}()

	refusals := func() string {
		file := filepath.Join(dir, "job.sql")
		url := "postgres://u:horse@" + withoutTLS.Addr().String() + "/d?sslrootcert=" + dir + "/certs/ca.crt"
		if err := os.WriteFile(file, fmt.Appendf(nil, twoDatabases, url), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := newUpgrade()
		cmd.SetContext(t.Context())
		c, err := load(cmd, file)
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint(upgrade.UncheckedDatabases(t.Context(), c.Graph))
	}

	if got := refusals(); strings.Count(got, "the server needs TLS") != 2 || strings.Contains(got, "horse") {
		t.Errorf("got %s, want a refusal for the lookup and the sink", got)
	}
	withoutTLS.Close()
	if got := refusals(); got != "[]" {
		t.Errorf("a database that this host cannot reach gives %s", got)
	}
}
