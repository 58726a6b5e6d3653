package sql

import (
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/weirstream/weir/app/query"
)

const inDatabase = " WITH ('connector' = 'jdbc', 'url' = 'jdbc:postgresql://127.0.0.1:1/shop', " +
	"'password' = 'hunter2', 'table-name' = 'tags');\n"

func TestDatabaseLookups(t *testing.T) {
	const tables = "CREATE TABLE orders (id INT, c BIGINT, code STRING, price DECIMAL(5,2), `at` TIMESTAMP(3), " +
		"pt AS PROCTIME(), WATERMARK FOR `at` AS `at`);\n" +
		"CREATE TABLE tags (c INT, tag STRING, rate DECIMAL(22,2), `day` DATE, `odd name` ARRAY<INT>, " +
		"filled AS COALESCE(rate, 0))" + inDatabase

	files := map[string]string{}
	datadriven.RunTest(t, "testdata/database_lookups", func(t *testing.T, d *datadriven.TestData) string {
		if d.Cmd == "file" {
			files[d.CmdArgs[0].Key] = d.Input
			return ""
		}
		return ask(t, tables+d.Input, files, query.Options{Final: true})
	})
}
