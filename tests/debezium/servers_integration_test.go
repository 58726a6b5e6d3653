//go:build integration

package debezium

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// serve runs a command of debezium.sh that ends with its standard input, so that it cannot outlive
// the test. It returns the standard output. The log is shown if the test fails.
func serve(t *testing.T, args ...string) *bufio.Reader {
	t.Helper()
	var log bytes.Buffer
	cmd := exec.Command("./debezium.sh", args...)
	cmd.Stderr = &log
	in, err := cmd.StdinPipe()
	check(t, err)
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() {
		in.Close()
		if err := cmd.Wait(); err != nil || t.Failed() {
			t.Errorf("debezium.sh %s: %v\n%s", args[0], err, &log)
		}
	})
	return bufio.NewReader(out)
}

// database is a running PostgreSQL.
type database struct {
	t    *testing.T
	port string
}

func startPostgres(t *testing.T) database {
	port, err := serve(t, "postgres").ReadString('\n')
	check(t, err)
	return database{t, strings.TrimSpace(port)}
}

// run returns the rows of the statements' results, with | between their columns.
func (d database) run(statements string) []string {
	d.t.Helper()
	cmd := exec.Command("./debezium.sh", "sql", d.port)
	cmd.Stdin, cmd.Stderr = strings.NewReader(statements), os.Stderr
	out, err := cmd.Output()
	check(d.t, err)
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' })
}

const workerProperties = `bootstrap.servers=%s
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
offset.storage.file.filename=%s
plugin.discovery=service_load
listeners=http://127.0.0.1:0
`

const connectorProperties = `name=shop
connector.class=io.debezium.connector.postgresql.PostgresConnector
database.hostname=127.0.0.1
database.port=%s
database.user=postgres
database.dbname=postgres
plugin.name=pgoutput
topic.prefix=%s
`

// capture starts Debezium, which writes the table NAME to the topic PREFIX.public.NAME. settings are
// further properties of the connector.
func (d database) capture(brokers, prefix, settings string) {
	dir := d.t.TempDir()
	worker, connector := filepath.Join(dir, "worker.properties"), filepath.Join(dir, "connector.properties")
	check(d.t, os.WriteFile(worker, fmt.Appendf(nil, workerProperties, brokers, filepath.Join(dir, "offsets")), 0o600))
	check(d.t, os.WriteFile(connector, append(fmt.Appendf(nil, connectorProperties, d.port, prefix), settings...), 0o600))
	serve(d.t, "connect", worker, connector)
}
