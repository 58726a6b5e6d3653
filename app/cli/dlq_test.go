package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/dlq"
	"github.com/weirstream/weir/tests/kafkatest"
)

// rejectAll runs a job that rejects n records behind a map, and returns the file of the job after
// a fix. The job is stopped.
func (r *rig) rejectAll(n int) (fixed string) {
	r.t.Helper()
	r.kafka.CreateExactTopic(r.job+"-dead", 2)
	file := func(condition string) string {
		return r.file("-in}", "-in, format: string, on_error: dead_letter, dead_letter: "+r.job+"-dead}",
			"count: {from: in, key: key, aggregate: {count: count()}}",
			`wrapped: {from: in, map: {v: value, escape: '"\u009b"'}}`+"\n  checked: {from: wrapped, filter: '"+
				condition+"'}\n  bare: {from: checked, map: {v: v}}",
			"counts: {from: count, topic: "+r.job+"-counts, format: int64}", "", "copies: {from: in,",
			"copies: {from: bare, format: string,")
	}
	r.produce(n)
	r.start("run", file(`int("x" + v + escape) > 0`))
	r.kafka.Until("the dead letters", func(context.Context) error {
		if got := len(r.kafka.ReadCommitted(r.job + "-dead")); got < n {
			return fmt.Errorf("%d of %d:\n%s", got, n, r.logged())
		}
		return nil
	})
	if err := r.instance.Kill(); err != nil {
		r.t.Fatal(err)
	}
	return file(`escape != ""`)
}

// written returns the number of offsets in the input topic, committed or not.
func (r *rig) written() (n int64) {
	for _, o := range r.kafka.Offsets(r.job + "-in") {
		n += o.High
	}
	return n
}

// killRedrives starts processes that redrive, and kills them at a random point after a write.
func (r *rig) killRedrives(file string, processes int) {
	r.t.Helper()
	before, ended := r.written(), make(chan error, processes)
	ctx, kill := context.WithCancel(r.t.Context())
	defer kill()
	for range processes {
		cmd := exec.CommandContext(ctx, os.Args[0], "dlq", "redrive", file, "--batch", "2")
		cmd.Env = append(os.Environ(), asCommand+"=1")
		go func() { ended <- cmd.Run() }()
	}
	r.kafka.Until("a write of the redrive", func(context.Context) error {
		if r.written() == before && len(ended) < processes {
			return errors.New("nothing is written")
		}
		return nil
	})
	time.Sleep(rand.N(10 * time.Millisecond)) // picks the point of the kill
	kill()
	for range processes {
		r.t.Log("the redrive has ended:", <-ended)
	}
}

func (r *rig) causes(file string) []*dlq.Cause {
	r.t.Helper()
	var listing dlq.Listing
	status, out, errOut := weir(r.t, "dlq", "list", file, "-o", "json")
	if err := json.Unmarshal([]byte(out), &listing); err != nil || status != exitFine || len(listing.Causes) != 1 ||
		strings.Contains(out, "\u009b") {
		r.t.Fatalf("list: status %d, %v\n%s%s", status, err, out, errOut)
	}
	return listing.Causes
}

func acceptRedrive(t *testing.T, r *rig, n, kills int) {
	t.Helper()
	file := r.rejectAll(n)
	c := r.causes(file)[0]
	if c.Count != n || c.Redriven != 0 || c.Operator != "checked" || c.Example.Origin.TopicID.IsZero() {
		t.Errorf("the cause is %+v", c)
	}
	if _, out, _ := weir(t, "dlq", "list", file); !strings.Contains(out, c.ID+"  checked: ") ||
		!strings.Contains(out, `\u009b`) {
		t.Errorf("list:\n%s", out)
	}
	for i := range kills {
		r.killRedrives(file, 1+i%2)
	}
	status, out, errOut := weir(t, "dlq", "redrive", file, "--cause", c.ID)
	t.Log(out)
	if status != exitFine {
		t.Fatalf("redrive: status %d\n%s", status, errOut)
	}
	if got := len(r.kafka.ReadCommitted(r.job + "-in")); got != 2*n || r.causes(file)[0].Redriven != n {
		t.Errorf("the input has %d records, want %d", got, 2*n)
	}
}

func TestRedriveSurvivesKills(t *testing.T) {
	r := newRig(t)
	acceptRedrive(t, r, 600, 6)
	seen := map[string]int{}
	for _, in := range r.kafka.ReadCommitted(r.job + "-in") {
		seen[fmt.Sprintf("%d %s %s", in.Partition, in.Key, in.Value)]++
	}
	for record, n := range seen {
		if n != 2 {
			t.Errorf("the input has %s %d times", record, n)
		}
	}
}

func TestRedriveSaysWhatIsWrong(t *testing.T) {
	r := newRig(t)
	r.kafka.CreateExactTopic("dead", 1)
	r.produce(1)
	letter := kafkatest.Record{}
	for _, h := range [][2]string{
		{"error", "bad"}, {"operator", "count"}, {"topic", r.job + "-in"}, {"partition", "0"}, {"offset", "0"},
	} {
		letter.Headers = append(letter.Headers, struct{ Key, Value []byte }{[]byte("weir." + h[0]), []byte(h[1])})
	}
	r.kafka.Produce("dead", letter)
	file := r.file("-in}", "-in, on_error: dead_letter, dead_letter: dead}")
	for _, c := range []struct {
		flags  string
		status int
		says   string
	}{
		{"--dry-run", exitDecide, "add --accept duplicates"},
		{"--accept duplicates", exitFailed, "no longer has the record"},
		{"--accept all", exitUsage, "is not a risk"},
		{"--cause 123", exitUsage, "no dead letter has the cause"},
		{"--cause=", exitUsage, "--cause is empty"},
		{"--to dead", exitUsage, "a topic that the job writes"},
		{"--to absent", exitFailed, "topic absent does not exist"},
		{"--again", exitUsage, "it needs --to"},
		{"--again --to " + r.job + "-in", exitUsage, "a topic that the job does not read"},
		{"--topic other", exitUsage, "expected dead"},
	} {
		status, out, errOut := weir(t, append([]string{"dlq", "redrive", file}, strings.Fields(c.flags)...)...)
		if status != c.status || !strings.Contains(out+errOut, c.says) {
			t.Errorf("%s: status %d\n%s%s", c.flags, status, out, errOut)
		}
	}
}

func TestARefusedRedriveCountsItsDeadLetters(t *testing.T) {
	var out strings.Builder
	err := writeRedrive(&out, &dlq.Report{DryRun: true, Refused: 9, Before: 1}, "")
	if err != nil || out.String() != "9 dead letters refused, 1 redriven before\n" {
		t.Errorf("the report is %q, with the error %v", out.String(), err)
	}
}
