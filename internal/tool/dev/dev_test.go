package dev

import (
	"context"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/weirstream/weir/internal/base/bounded"
	"github.com/weirstream/weir/internal/tool/embedded"
)

// TestMain is also the instance that the test starts; the whole way is tested with the command, in internal/cli.
func TestMain(m *testing.M) {
	if os.Getenv("WEIR_TEST_ROLE") == "broken" {
		_, _ = os.Stdout.WriteString("no such operator\n")
		os.Exit(2)
	}
	if os.Getenv("WEIR_TEST_ROLE") == "idle" { // a job that never commits an offset
		stop := make(chan os.Signal, 1)
		signal.Notify(stop, syscall.SIGTERM)
		_, _ = os.Stdout.WriteString("level=INFO address=http://127.0.0.1:1\nlevel=INFO msg=\"" + bounded.Finished + "\"\n")
		<-stop
		os.Exit(0)
	}
	goleak.VerifyTestMain(m)
}

func TestInstanceThatFailsIsReportedWithItsLog(t *testing.T) {
	t.Setenv("WEIR_TEST_ROLE", "broken")
	in := mustParse(t, File{Path: "in.jsonl"}, "x\n", 1)
	_, err := Run(t.Context(), Options{Pipeline: []byte("job: j\n"), Group: "g", Ledger: "l", Inputs: map[string]*Input{"in": in},
		Outputs: []string{"out"}, Partitions: 1, Command: []string{os.Args[0]}, Within: 10 * time.Second})
	if err == nil || !strings.Contains(err.Error(), "no such operator") {
		t.Errorf("error %v", err)
	}
}

func TestExplainUsesOnlyTheHeadersOfThisJob(t *testing.T) {
	o := Options{Inputs: map[string]*Input{"in": mustParse(t, File{Path: "f"}, "a\n\nb\nc\n\nd\n", 2)}}
	letter := func(pairs ...string) (r embedded.Record) {
		for pair := range slices.Chunk(pairs, 2) {
			r.Headers = append(r.Headers, embedded.Header{Key: pair[0], Value: []byte(pair[1])})
		}
		return r
	}
	old := []string{"weir.error", "old", "weir.operator", "a", "weir.topic", "in", "weir.partition", "1", "weir.offset", "1"}
	if got, ok := o.Explain(letter(old...)); !ok || got != (DeadLetter{"f:6", "a", "old"}) {
		t.Errorf("got %+v, %v", got, ok)
	}
	if got, ok := o.Explain(letter(append(old, "weir.error", "new", "weir.operator", "b")...)); !ok || got != (DeadLetter{"", "b", "new"}) {
		t.Errorf("a replayed dead letter: got %+v, %v", got, ok)
	}
	if got, ok := o.Explain(letter("h", "v")); ok {
		t.Errorf("an ordinary record: got %+v", got)
	}
}

func TestEmptyInputNeedsNoCommittedOffset(t *testing.T) {
	in, err := Read(File{Path: os.DevNull}, 1)
	if err != nil || !slices.Equal(in.Warnings, []string{os.DevNull + ": the file has no records"}) {
		t.Fatalf("input %+v, error %v", in, err)
	}
	queries := 0
	result, err := Run(t.Context(), Options{
		Group: "g", Ledger: "l", Inputs: map[string]*Input{"in": in}, Partitions: 1, Within: time.Minute,
		Command: []string{os.Args[0]}, Env: []string{"WEIR_TEST_ROLE=idle"},
		Status: func(_ context.Context, address string) (Status, error) {
			queries++
			return Status{Running: queries > 1, Warnings: []string{address}}, nil
		},
	})
	if err != nil || queries != 2 || !slices.Equal(result.Warnings, []string{"127.0.0.1:1"}) {
		t.Errorf("result %+v after %d queries, error %v", result, queries, err)
	}
}
