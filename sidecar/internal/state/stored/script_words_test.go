package stored

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// edited compares a script with its copy in which is replaces was.
func edited(t *testing.T, script, was, is string, drop ...string) (*settings.Settings, State, []topology.Transition) {
	plan := graphOfScript(t, flagTables+script).Blueprint().Text()
	from := fullState{Checkpoint{&checkpoint.Manifest{Plan: plan}}}
	graph := graphOfScript(t, flagTables+strings.Replace(script, was, is, 1))
	s := &settings.Settings{Graph: graph, Logger: slog.New(slog.DiscardHandler)}
	s.Restore.DropState = forEdit(s, from, drop...)

	list, err := Transitions(s, from)
	if err != nil {
		t.Fatal(err)
	}
	return s, from, list
}

func TestARefusalHasTheWordsOfTheScript(t *testing.T) {
	const (
		join   = "SELECT a.shop, b.amount FROM orders a LEFT JOIN orders b ON a.shop = b.shop"
		best   = "SELECT shop, amount FROM orders QUALIFY ROW_NUMBER() OVER (PARTITION BY shop ORDER BY amount) <= 2"
		hourly = "SELECT shop, COUNT(*) FROM orders GROUP BY shop, TUMBLE(ts, INTERVAL '1' HOUR)"
	)
	for _, c := range []struct{ query, was, is, want string }{
		{join, "LEFT", "FULL", "the type of the JOIN was left"},
		{join, "b.amount", "a.amount + b.amount", "amount in the JOIN b of shops"},
		{join, join, hourly, "the upsert step of shops"},
		{best, "<= 2", "<= 3", "the limit was"},
		{best, "BY amount", "BY amount DESC", "ORDER BY was"},
		{hourly, "'1'", "'2'", "the size of the window was"},
	} {
		s, from, list := edited(t, "INSERT INTO shops "+c.query, c.was, c.is)
		if got := fmt.Sprint(CheckLoss(s, from, list), CheckNulls(s, from, list)); !strings.Contains(got, " "+c.want) {
			t.Errorf("%s lacks %q", got, c.want)
		}
	}
}

func TestARefusedRankingNamesWhatDiffers(t *testing.T) {
	const script = `CREATE TABLE noted (note INT) WITH ('topic' = 'noted') LIKE orders;
CREATE VIEW v AS SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY shop ORDER BY ts DESC) r FROM noted)
  WHERE r = 1;
INSERT INTO shops SELECT shop, amount FROM v`
	for _, c := range []struct{ was, is, want, unwanted string }{
		{"note INT", "note INT, extra INT", "in place of any *: amount, note, shop, ts", "would miss"},
		{"note INT", "memo INT", "rows: memo is new, note is gone;", "would miss"},
		{"note INT", "note STRING", "rows: note was int and is now string; a ranking", "amount int"},
		{"*, ROW", "shop, amount, note, ROW", "rows: ts is gone;", "ORDER BY was"},
		{"ts DESC", "amount DESC", `ORDER BY was "ts desc" and is now "amount desc"`, "in place of"},
	} {
		s, from, list := edited(t, script, c.was, c.is)
		got := fmt.Sprint(CheckLoss(s, from, list))
		if !strings.Contains(got, c.want) || strings.Contains(got, c.unwanted) {
			t.Errorf("got %s, want %q without %q", got, c.want, c.unwanted)
		}
	}
}

const sortedUpserts = "SET 'weir.order' = 'time'; INSERT INTO shops SELECT shop, amount FROM orders"

func TestTheFlagForWaitingUpsertsNamesTheirTable(t *testing.T) {
	_, _, list := edited(t, sortedUpserts, "shops", "others")
	forwards := func(t topology.Transition) bool { return topology.Forwards(&t) }
	queue := list[slices.IndexFunc(list, forwards)]
	if got := fmt.Sprint(queue.Changes); !strings.Contains(got, "--drop-state=shops@ID,") {
		t.Errorf("got %s", got)
	}

	for _, name := range []string{"shops", queue.From} {
		s, from, list := edited(t, sortedUpserts, "shops", "others", name)
		if err := CheckLoss(s, from, list); err != nil || slices.ContainsFunc(list, forwards) {
			t.Errorf("--drop-state=%s keeps the records, or fails with %v", name, err)
		}
	}
}

func TestAFlagKeepsItsStepIfTheViewWouldDropMore(t *testing.T) {
	const second = "; INSERT INTO shops SELECT amount, COUNT(*) FROM orders GROUP BY amount"
	s, _, list := edited(t, sortedUpserts+second, "COUNT(*)", "MAX(shop)")
	const step = "shops-keyed-upsert-sorted.order"
	if got := soleDropName(s, list, step); got != step {
		t.Errorf("got %s", got)
	}
}

// stepError is a refusal whose text is its step.
type stepError string

func (e stepError) Error() string { return string(e) }
func (e stepError) Step() string  { return string(e) }

func (stepError) Worded(w scriptnames.StepWords) error {
	return stepError(w.Subject + ", --drop-state=" + w.DropName)
}

func TestOnlyTheStepOfARefusalGetsOtherWords(t *testing.T) {
	s, _, list := edited(t, sortedUpserts, "shops", "others")
	const step = "shops-keyed-upsert-sorted.order"
	if err := InScript(s, "1f", list, redact.Wrap(stepError(step))); err.Error() != "shops, --drop-state=shops@1f" {
		t.Errorf("got %v", err)
	}

	quoting := redact.Wrap(errors.New("the value is " + step))
	if err := InScript(s, "1f", list, quoting); err.Error() != quoting.Error() || redact.Error(err) != redact.Mark {
		t.Errorf("an error that quotes a record became %v", err)
	}
}
