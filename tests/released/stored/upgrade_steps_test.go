package stored

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/released/internal/fixture"
)

// allowNullKeys takes the upgrade step for the recorded script whose grand total has null in a PRIMARY
// KEY. It leaves any other file as it is.
func allowNullKeys(t *testing.T, file string) {
	script, err := os.ReadFile(file)
	must(t, err)
	if bytes.Contains(script, []byte("INSERT INTO subtotals SELECT g, GROUPING(g)")) {
		script = append(script, "\nSET 'table.exec.sink.not-null-enforcer' = 'IGNORE';\n"...)
		must(t, os.WriteFile(file, script, 0o600))
	}
}

// Each recorded script states an idle timeout. Without it, the script stands for a job that had the
// default of its release.
func TestAJobThatWouldBeginToWaitNeedsAChoice(t *testing.T) {
	const waits, follows = "'weir.time.follow' = 'table'", "'scan.watermark.idle-timeout' = '10s'"
	f := fixture.Read(t, fixture.Release{Commit: "34b37b9"}.Path("sql-defaults"))
	f.Files[f.Job] = idleTimeout.ReplaceAll(f.Files[f.Job], nil)

	withReplay(t, f, nil, func(r *replay) {
		for _, command := range [][]string{
			{"run", "--http-listen"}, {"upgrade", "--dry-run", "--address"}, {"rebuild", "--dry-run", "--address"},
		} {
			p := startProgram(r.t, append(command, listenAddress(0), r.file))
			err := p.wait()
			_, refusal, _ := strings.Cut(p.output.String(), "the job needs a choice")
			if p.status != statusRefused || !strings.Contains(refusal, waits) || !strings.Contains(refusal, follows) {
				r.t.Fatalf("weir %s has not refused with both choices: %v", command[0], err)
			}
		}
		if testing.Short() { // TestStoredJobsContinue has the other choice
			return
		}

		script, err := os.ReadFile(r.file)
		must(r.t, err)
		must(r.t, os.WriteFile(r.file, timedTable.ReplaceAll(script, []byte("${0}"+waits+", ")), 0o600))
		must(r.t, r.run())
	})
}

// statusRefused is the exit status of a command that needs a decision.
const statusRefused = 3

var (
	idleTimeout = regexp.MustCompile(`SET 'table.exec.source.idle-timeout'[^;]*;`)
	// timedTable ends before the first option of a table with a WATERMARK.
	timedTable = regexp.MustCompile(`WATERMARK FOR [^;]*WITH \(`)
)
