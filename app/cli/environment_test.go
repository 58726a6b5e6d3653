package cli

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/tests/kafkatest"
)

// sumsScript takes the name of a job, and a factor for the amounts.
const sumsScript = `SET 'table.exec.state.ttl' = '0';
CREATE TABLE orders (amount INT) WITH ('connector' = 'kafka', 'topic' = '%[1]s-in', 'format' = 'json');
CREATE TABLE copies (amount INT) WITH ('connector' = 'kafka', 'topic' = '%[1]s-copies', 'format' = 'json');
INSERT INTO copies SELECT amount * %d FROM orders;`

func TestVariablesAloneRunAJobAndUpgradeIt(t *testing.T) {
	r := newRig(t)
	environment := func(factor int, more ...string) []string {
		return append([]string{
			"env", "WEIR__SQL=" + fmt.Sprintf(sumsScript, r.job, factor), "WEIR__JOB=" + r.job,
			"WEIR__KAFKA__BROKERS=" + r.kafka.Brokers()[0], "WEIR__STATE__DIR=" + r.state,
			"WEIR__CHECKPOINT__STORE=file://" + r.store, "WEIR__CHECKPOINT__INTERVAL=100ms", "WEIR__HTTP__LISTEN=127.0.0.1:0",
		}, more...)
	}
	// run adds an order, and runs the job until the output has exactly the given amounts.
	run := func(environment []string, order int, want string) {
		t.Helper()
		r.kafka.Produce(r.job+"-in", kafkatest.Record{Key: []byte("k"), Value: fmt.Appendf(nil, `{"amount":%d}`, order)})
		r.startUnder(environment, "run")
		r.running()
		r.kafka.Until("the amounts "+want, func(context.Context) error {
			var amounts []string
			for _, c := range r.kafka.ReadCommitted(r.job + "-copies") {
				amounts = append(amounts, strings.Trim(string(c.Value), `{"amount:}`))
			}
			if got := strings.Join(amounts, " "); got != want {
				return fmt.Errorf("got %s", got)
			}
			return nil
		})
		if err := r.instance.Stop(20 * time.Second); err != nil {
			t.Fatal(err)
		}
	}
	r.kafka.DeleteTopic(r.job + "-copies")
	r.kafka.CreateExactTopic(r.job+"-copies", 1)

	run(environment(1), 1, "1")
	r.startUnder(environment(1), "savepoint", "create", "WEIR__SQL", "v1")
	if status := r.ended(30 * time.Second); status != exitFine {
		t.Fatal(r.logged())
	}
	run(environment(1), 2, "1 2")

	r.startUnder(environment(10, "WEIR__FROM_SAVEPOINT=v1"), "run")
	command := r.decides("--from-savepoint")
	_, replay, _ := strings.Cut(command[len(command)-1], "--replay=")
	upgraded := environment(10, "WEIR__FROM_SAVEPOINT=v1", "WEIR__REPLAY="+replay)
	run(upgraded, 3, "1 2 20 30")

	// The variables that are left behind rewind nothing.
	run(upgraded, 4, "1 2 20 30 40")
	run(environment(10, "WEIR__FROM_SAVEPOINT=v1"), 5, "1 2 20 30 40 50")
}

func TestCommandsFindTheInstanceOfAScriptInAVariable(t *testing.T) {
	address := servingWith(t, admin.Options{Group: aGroup{cluster: aCluster()}, Token: testToken})
	script := fmt.Sprintf("SET 'weir.http.listen' = '%s'; SET 'weir.http.token_file' = '%s';\n",
		address, tokenFile(t, testToken)) + fmt.Sprintf(sumsScript, "j", 1)
	t.Setenv("WEIR__SQL", "SET 'pipeline.name' = 'page-views';"+script)
	// Without this check, a failure would send the commands to the default address.
	cmd := newStatus()
	cmd.SetContext(t.Context())
	if at, err := findTarget(cmd, nil); err != nil || at.Address != address {
		t.Fatalf("the target is %+v, error %v, want %s", at, err, address)
	}
	says(t, exitFine, nil, "status")
	says(t, exitFine, nil, "cluster", "remove", "weir-2")

	t.Setenv("WEIR__SQL", "SET 'pipeline.name' = 'other';"+script)
	if status, _, errOut := weir(t, "status"); status != exitFailed || !strings.Contains(errOut, "and not other") {
		t.Errorf("status %d, want a refusal of the wrong job: %s", status, errOut)
	}
	says(t, exitFine, nil, "status", "--address", address)

	t.Setenv("WEIR__SQL", "SELECT")
	t.Setenv(listenVariable, address)
	says(t, exitFine, nil, "status")
}

func TestTheScriptInAVariableIsChecked(t *testing.T) {
	t.Setenv("WEIR__JOB", "j")
	t.Setenv("WEIR__SQL", strings.Replace(fmt.Sprintf(sumsScript, "j", 1), "SELECT amount", "SELECT amont", 1))
	if status, out, errOut := weir(t, "validate", "--offline"); status != exitUsage ||
		!strings.Contains(out+errOut, "WEIR__SQL:4:27: ") {
		t.Errorf("status %d, want the place of the error:\n%s%s", status, out, errOut)
	}

	if status, _, errOut := weir(t, "savepoint", "create", "v1"); status != exitUsage ||
		!strings.Contains(errOut, "write WEIR__SQL") {
		t.Errorf("status %d, want advice for the name that was taken for the file: %s", status, errOut)
	}

	file := t.TempDir() + "/job.sql"
	if err := os.WriteFile(file, fmt.Appendf(nil, sumsScript, "j", 1), 0o600); err != nil {
		t.Fatal(err)
	}
	if status, _, errOut := weir(t, "validate", "--offline", file); status != exitFine {
		t.Errorf("a named file does not override the variable: %s", errOut)
	}

	t.Setenv("WEIR__REPLAY", "last")
	if status, _, errOut := weir(t, "run", file, "--brokers=127.0.0.1:1"); status != exitUsage ||
		!strings.Contains(errOut, "WEIR__REPLAY") {
		t.Errorf("status %d, want an error that names the variable: %s", status, errOut)
	}
}
