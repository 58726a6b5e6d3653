//go:build integration

package sidecar_test

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/postgrestest"
)

func TestPostgresFills(t *testing.T) {
	t.Parallel()
	server := postgrestest.Start(t)

	// copyOf creates a database with the view v, and returns the statements that copy that view.
	copyOf := func(name, query string) (statements string) {
		t.Run(name, func(t *testing.T) {
			d := server.Create(t)
			d.Query("CREATE VIEW v AS " + query)
			statements = fmt.Sprintf("CREATE TABLE %s (n INT) WITH ('connector' = 'jdbc', 'url' = '%s', "+
				"'table-name' = 'v'); INSERT INTO copies SELECT n FROM %[1]s;", name, d.URL())
		})
		return statements
	}

	b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
	b.settings.Until = "end"
	b.useScript(copyOf("broken", "SELECT 1 / (9 - g) AS n FROM generate_series(1, 9) g"))
	b.start()
	b.failsWith("division by zero; 3 copies have failed")

	b.useScript(copyOf("north", "SELECT 1 AS n") + copyOf("south", "SELECT 2 AS n"))
	b.finishes()
	b.wantCopies("1", "2")
}
