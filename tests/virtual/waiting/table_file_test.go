package waiting

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/virtual"
)

const notesFromAFile = pipelineHead + `sources:
  asks: {topic: asks, format: json}
  notes: {file: DIR/notes.csv, key: parity, settle: 0s}
operators:
  doubled: {from: asks, call: {url: "URL"}}
  rows: {from: doubled, map: {id: "int(value / 2)"}}
  noted: {from: rows, key: key, join: {with: notes, select: {id: left.id, note: right.note}}}
sinks:
  answers: {from: noted, topic: answers}
`

func (j *job) writeNotes(note string) {
	path := filepath.Join(j.dir, "notes.csv")
	must(j.t, os.WriteFile(path+"~", []byte("parity,note\n0,"+note+"\n1,"+note+"\n"), 0o600))
	must(j.t, os.Rename(path+"~", path))
}

func TestATableFileIsReloadedDuringTheBacklogOfASlowFunction(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.function.delay.Store(int64(50 * time.Millisecond))
		j.produce(10_000, false)
		j.writeNotes("old")
		j.load("job.yaml", notesFromAFile)
		j.start()
		j.awaitRecords("answers", 1)

		j.writeNotes("newer")
		j.await("a row of the new file", func(jobstatus.Status) bool {
			rows := answersOf(t, j.kafka.ReadCommitted("answers"))
			return slices.ContainsFunc(rows, func(a answer) bool { return a.Note == "newer" })
		})

		j.function.delay.Store(0)
		j.awaitRecords("answers", j.produced)
		wantEachOnce(t, answersOf(t, j.kafka.ReadCommitted("answers")), j.produced, partitions)
	})
}
