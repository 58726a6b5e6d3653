//go:build bench

package features

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"

	"github.com/weirstream/weir/internal/remote/iceberg/icebergtest"
	"github.com/weirstream/weir/tests/duckdbtest"
	"github.com/weirstream/weir/tests/programs"
)

func fileSections(records int) []section {
	return []section{{
		unit: "record", size: records,
		rows: []row{
			{"parquet_files", "DuckDB to Parquet", 2.5, writingFiles("parquet", allColumns)},
			{"json_files", "DuckDB to JSON", 2.5, writingFiles("json", allColumns)},
			{"csv_files", "DuckDB to CSV", 4, writingFiles("csv", flatColumns)},
			{"iceberg_append", "DuckDB to Parquet", 2.5, writingIceberg("")},
			{"iceberg_upsert", "DuckDB to Parquet", 3, writingIceberg(keyByID)},

			// The command repeats the job, reads its output, and compares the two.
			{"verify_appends", "json_copy", 3, verifyAppends},
			{"verify_files", "parquet_files", 3, verifyFiles},
		},
		tools: map[string]measure{
			"DuckDB to Parquet": duckDBWriting("parquet", "*"),
			"DuckDB to JSON":    duckDBWriting("json", "*"),
			"DuckDB to CSV":     duckDBWriting("csv", flatColumns.names()),
		},
	}}
}

func verifyAppends(x trial) float64 {
	d := x.prepare(job{query: everything})
	return x.verify(d, func() bool {
		end := x.kafka.Offsets(d.topic)[0]
		return end.LastStable >= max(end.High, int64(x.n))
	})
}

func verifyFiles(x trial) float64 {
	dir := x.t.TempDir()
	j := filesJob(dir, "parquet", allColumns)
	j.destination += ", 'sink.rolling-policy.rollover-interval' = '1s'"
	return x.verify(x.prepare(j), func() bool {
		files, _ := filepath.Glob(dir + "/*.parquet") // the pattern is well formed
		return len(files) > 0 && x.countFileRows(dir, "parquet")[0] == strconv.Itoa(x.n)
	})
}

// verify measures the command on a live job, once that has written all results. The command exits
// with 0 only if it has checked them all, and found them right.
func (x trial) verify(d deployment, isComplete func() bool) float64 {
	live := x.start(d)
	defer live.stop()
	programs.Until(x.t, "all results", func() error {
		live.wantRunning()
		if !isComplete() {
			return errors.New("some are missing")
		}
		return nil
	})
	x.wantRecords(d.topic, x.n)
	return x.seconds(live.on(x.weir("verify")))
}

// countFileRows returns DuckDB's count of the rows below a directory. JSON files end in .jsonl.
func (x trial) countFileRows(dir, format string) []string {
	return duckdbtest.Query(x.t, fmt.Sprintf("SELECT COUNT(*) FROM read_%s('%s/**/*.%[1]s*')", format, dir))
}

func filesJob(dir, format string, cs columns) job {
	return job{
		query: "SELECT " + cs.names() + " FROM src", columns: cs.declared(),
		destination: fmt.Sprintf("'connector' = 'filesystem', 'path' = '%s', 'format' = '%s'", dir, format),
	}
}

func writingFiles(format string, cs columns) measure {
	return func(x trial) float64 {
		dir := x.t.TempDir()
		seconds := x.run(filesJob(dir, format, cs)).seconds
		x.wantRows(x.countFileRows(dir, format))
		return seconds
	}
}

func writingIceberg(key string) measure {
	return func(x trial) float64 {
		dir := x.t.TempDir()
		f := x.run(job{
			query: everything, columns: allColumns.declared() + key,
			destination: "'connector' = 'iceberg', 'catalog-type' = 'rest', 'catalog-name' = 'lake', " +
				"'catalog-database' = 'shop', 'catalog-table' = 'orders', " +
				"'uri' = '" + x.serve(&icebergtest.Catalog{Location: "file://" + dir}) + "'",
		})
		x.wantRows(x.countFileRows(dir+"/data", "parquet"))
		return f.seconds
	}
}
