package config

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/topology"
)

func TestFilesTakeBothNamesOfTheOptionForASpreadsheet(t *testing.T) {
	for _, option := range []string{"weir.files.csv.spreadsheet", "weir.csv.spreadsheet"} {
		conf, err := Parse("job.sql", []byte(`SET 'pipeline.name' = 'export';
CREATE TABLE t (s STRING) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');
CREATE TABLE f (s STRING) WITH ('connector' = 'filesystem', 'path' = 'file:///export', 'format' = 'csv',
  '`+option+`' = 'true');
INSERT INTO f SELECT s FROM t`), nil)
		if err != nil {
			t.Fatal(err)
		}
		files := topology.DestinationOf(&conf.Graph.Sinks[0]).Files
		row, err := files.NewRowEncoder(files.Fields)([]byte(`{"s":"=1+1"}`))
		if err != nil || !strings.Contains(string(row), "'=1+1") {
			t.Errorf("%s: got %q and %v", option, row, err)
		}
	}
}
