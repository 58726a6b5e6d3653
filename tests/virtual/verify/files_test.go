package verify

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

// export takes the format.
const export = orders + `CREATE TABLE lake (amount INT, note STRING, tags ARRAY<INT>, id INT) PARTITIONED BY (id)
  WITH ('connector' = 'filesystem', 'path' = '${LAKE}', 'format' = '%s', 'topic' = 'sales',
    'sink.rolling-policy.rollover-interval' = '10 s');
INSERT INTO lake SELECT amount, 'two' || CHR(10) || 'lines', ARRAY[amount, NULL], id FROM orders;`

func TestFilesAreComparedWithTheirTopic(t *testing.T) {
	testrun.Slow(t)
	// A row of CSV with a line break counts twice.
	for format, lines := range map[string]int{"json": 1, "csv": 2, "parquet": 1} {
		t.Run(format, func(t *testing.T) {
			withJob(t, "job.sql", fmt.Sprintf(export, format), func(j *job) { j.plantInFiles(lines) })
		})
	}
}

func (j *job) plantInFiles(lines int) {
	j.run()
	j.order(1)
	expired, since := time.Now(), sinceNow()
	j.order(2)
	equal := func(rows int) string { return fmt.Sprint("sales equal=4, destination equal=", rows*lines) }
	j.verify(right, equal(4))

	names, err := filepath.Glob(filepath.Join(j.dir, "lake", "id=0", "part-*"))
	must(j.t, err)
	slices.Sort(names)
	last, merged := names[len(names)-1], filepath.Join(filepath.Dir(names[0]), "merged")
	must(j.t, os.Link(last, merged))
	j.verify(differs, fmt.Sprint(equal(4), " repeated=", lines))
	j.verify(differs, fmt.Sprint(equal(4), " repeated=", lines), "--ignore-foreign")
	must(j.t, os.Remove(last))
	j.verify(right, equal(4))

	moved := filepath.Join(j.dir, "lake", "id=1", "moved")
	must(j.t, os.Rename(merged, moved))
	if status, r := j.report(); status != differs || r.Outputs[1].Missing != int64(lines) ||
		r.Outputs[1].Extra+r.Outputs[1].Repeated != int64(lines) {
		j.t.Fatalf("got status %d with %+v", status, r.Outputs)
	}
	must(j.t, os.Rename(moved, last))

	moved = filepath.Join(j.dir, "lake", "id=7")
	must(j.t, os.Mkdir(moved, 0o700))
	must(j.t, os.Link(last, filepath.Join(moved, "theirs")))
	j.verify(differs, fmt.Sprint(equal(4), " extra=", lines))
	j.verify(right, equal(4), "--ignore-foreign")
	must(j.t, os.RemoveAll(moved))

	recent := fmt.Sprint("sales equal=2, destination equal=", 2*lines)
	must(j.t, os.Rename(names[0], merged))
	j.verify(unchecked, recent, since, "merged files")
	j.verify(right, recent, since, "--ignore-foreign")

	must(j.t, os.Remove(merged))
	j.verify(differs, fmt.Sprint(equal(3), " missing=", lines))
	j.trim("sales", expired)
	j.verify(right, recent, since)
}
