//go:build deploy

package web

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/tests/kafkatest"
)

const readToken = "a-token-only-for-views"

// shares is a running job of testdata/shares.sql. It gets only the input that a test sends.
type shares struct {
	*process
	produce func(topic string, records ...kafkatest.Record)
	// token is the content of tokenFile.
	token, tokenFile string
}

// startShares starts the job with 512 orders, and 9 records that its table rejects.
func startShares(t *testing.T) *shares {
	broker := kafkatest.Fake(t, kfake.NumBrokers(1))
	for topic, partitions := range map[string]int{"orders": 10, "dead": 10, "shares": 1, "revenue": 1} {
		broker.CreateExactTopic(topic, partitions)
	}
	orders := []kafkatest.Record{order(strings.Repeat("😀", 700), 1, 0), order(strings.Repeat("🇳🇴", 700), 1, 0)}
	for i := range 510 {
		orders = append(orders, order(fmt.Sprint("c", i%20), 1, 0))
	}
	broker.Produce("orders", append(orders, notJSON(9)...)...)

	j := &shares{produce: broker.Produce, tokenFile: filepath.Join(t.TempDir(), "token")}
	j.setToken(t, token)
	s := &shop{t: t, pipeline: "shares.sql", env: []string{"KAFKA=" + broker.Brokers()[0], "DIR=" + t.TempDir()}}
	j.process = s.start("weir-0", "WEIR__HTTP__TOKEN_FILE="+j.tokenFile, "WEIR__HTTP__READ_TOKEN="+readToken)
	return j
}

// order returns an order whose event time lies some minutes back.
func order(customer string, total, minutes int) kafkatest.Record {
	at := time.Now().UTC().Add(-time.Duration(minutes) * time.Minute).Format(time.DateTime)
	return kafkatest.Record{
		Partition: kafkatest.ByKey, Key: []byte(customer),
		Value: fmt.Appendf(nil, `{"customer":"%s","shop":"s0","total":%d,"ts":%q}`, customer, total, at),
	}
}

func notJSON(n int) (records []kafkatest.Record) {
	for i := range n {
		records = append(records, kafkatest.Record{
			Partition: kafkatest.ByKey, Key: fmt.Append(nil, i), Value: []byte(strings.Repeat("not JSON ", 40)),
		})
	}
	return records
}

func (j *shares) setToken(t *testing.T, text string) {
	j.token = text
	if err := os.WriteFile(j.tokenFile+".new", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(j.tokenFile+".new", j.tokenFile); err != nil {
		t.Fatal(err)
	}
}

// The cases share a job and a browser, and each loads the page again.
func TestNoFigureIsStaleOrFalse(t *testing.T) {
	t.Parallel()
	j := startShares(t)
	b := open(t, j.url)
	for _, c := range []struct {
		name string
		run  func(*browser, *shares)
	}{
		{"records in", countsWhatAViewReceives},
		{"selected box", revealsTheSelectedBox},
		{"characters", keepsCharactersWhole},
		{"form of a key", namesTheFormOfAKey},
		{"order of dead letters", leadsWithTheLatestDeadLetter},
		{"width of errors", givesErrorsRoom},
		{"warnings", linksWarningsToRecords},
		{"double click", survivesADoubleClick},
		{"read token", acceptsTheReadToken},
		{"replaced token", asksForAReplacedToken},
		{"stop", showsAgesAfterAStop},
		{"stop while frozen", warnsWhileFrozen},
		{"stop while hidden", warnsWhileHidden},
	} {
		b.subtest(c.name, func() {
			b.visit(j.url)
			b.await(texts("#access"), "http.token")
			c.run(b, j)
		})
	}
}

func unlock(b *browser, with string) {
	b.t.Helper()
	b.eval(element("#token") + ".focus()")
	b.submit(with)
	b.await(texts("#access"), "^Unlocked")
}

func chooseView(b *browser) {
	b.t.Helper()
	b.await(texts("#view-name option"), `\|shares$`)
	b.eval(element("#view-name") + ".focus()")
	b.press("s")
	b.await(texts("#view-rows td"), `c19\|`)
}

func selectBox(b *browser, name string) {
	b.t.Helper()
	box := `#graph [aria-label^="` + name + `,"]`
	b.await(number(box), "1")
	b.eval(element(box) + ".focus()")
	b.press(kb.Enter)
	b.await(texts("#node h3"), "^"+name)
}

// inWindow returns an expression that is true if the whole height of an element is visible.
func inWindow(selector string) string {
	return "((r) => r.top > -1 && r.bottom < innerHeight + 1)(" + element(selector) + ".getBoundingClientRect())"
}

func countsWhatAViewReceives(b *browser, _ *shares) {
	b.await(texts("#rejected"), " 9 dead letters")
	selectBox(b, "per_customer")
	b.await(texts("#node dl > div"), `^Records in512\|`)
	selectBox(b, "orders")
	b.await(texts("#node dl > div"), `\|Records in521\|Records out512\|.*\|Rejected9\|`)
}

func revealsTheSelectedBox(b *browser, _ *shares) {
	b.resize(1440, 600)
	defer b.resize(1440, 900)
	selectBox(b, "per_customer")
	b.await(inWindow("#node"), "true")
	b.screenshot("selected")
}

func keepsCharactersWhole(b *browser, j *shares) {
	unlock(b, j.token)
	chooseView(b)
	// A flag has two code points, so 700 flags exceed the limit.
	b.await(texts("#view-rows td:first-child"), `\|(🇳🇴){499}…\|(😀){700}$`)
}

func namesTheFormOfAKey(b *browser, j *shares) {
	unlock(b, j.token)
	b.await(texts("#lookup-operator option"), "per_shop")
	for _, c := range []struct{ view, key, want string }{
		{"per_customer", `["c1","s0"]`, `per_customer is keyed by \(customer STRING\)`},
		{"per_shop", `["s0","2026-01-31 09:00:00","2026-01-31 09:01:00"]`, `per_shop is keyed by \(shop STRING\)`},
		{"per_customer", `[]`, `per_customer is keyed by \(customer STRING\)`},
		{"per_customer", `["c1"]`, `"share": 2600`},
	} {
		b.eval(element("#lookup-operator") + ".value = " + quote(c.view))
		b.eval(element("#lookup-key") + ".select()")
		b.submit(c.key)
		b.await(texts("#lookup-result"), c.want)
	}
}

func leadsWithTheLatestDeadLetter(b *browser, j *shares) {
	unlock(b, j.token)
	j.produce("orders", notJSON(25)...)
	b.await(texts("#rejected"), " 34 dead letters")
	b.await(number("#letters tbody tr"), "^20$")
	b.awaitRefresh()

	j.produce("orders", order("earlier", 0, 10))
	b.await(texts("#letters tbody tr:first-child td"), `\|per_customer \(.*division by zero.*"earlier"`)
}

func givesErrorsRoom(b *browser, j *shares) {
	unlock(b, j.token)
	b.await(number("#letters tbody tr"), "^20$")
	b.is(element("#letters td:nth-child(3)")+".clientWidth > 400", "true")
	b.inspect("letters")
}

func linksWarningsToRecords(b *browser, _ *shares) {
	b.await(texts("#error-list strong"), `Records of orders\|Records of per_customer$`)
	for _, link := range []string{"#error-list a", "#verdict a"} {
		b.await(number(link), "^[1-9]")
		b.eval("(scrollTo(0, 0), " + element(link) + ".click())")
		b.await(inWindow("#letters"), "true")
	}
}

func survivesADoubleClick(b *browser, j *shares) {
	// The second click comes before the answer.
	b.eval(element("#token") + ".value = " + quote(j.token))
	b.eval("(" + element("#token-submit") + ".click(), " + element("#token-submit") + ".click())")
	b.await(texts("#access"), "^Unlocked")

	// The second click comes after it, and hits the button Lock.
	b.eval(element("#token-submit") + `.dispatchEvent(new MouseEvent("click", { detail: 2, cancelable: true }))`)
	b.is(texts("#token-submit"), "Lock")
}

func acceptsTheReadToken(b *browser, _ *shares) {
	unlock(b, readToken)
	chooseView(b)
	b.await(texts("#access, #results, #letters"), `^Unlocked only the views.*\|Locked\.\|Locked\.$`)
	b.screenshot("read-token")
	b.eval(element("#token-submit") + ".click()")
	b.await(texts("#view-status, #view-rows td"), `^Locked[^|]*$`)
}

func asksForAReplacedToken(b *browser, j *shares) {
	b.expectFailedRequests()
	unlock(b, j.token)
	chooseView(b)
	j.setToken(b.t, "the-token-of-the-next-month")

	b.await(texts("#access"), "^The instance no longer accepts the token")
	b.await(texts("#view-rows td, #results, #letters"), `^Locked\.\|Locked\.$`)
	unlock(b, j.token)
}

// ages is the text that follows the name of each headline figure and of each section.
const ages = `[...new Set([...document.querySelectorAll("#figures dt, h2")]
	.map((e) => getComputedStyle(e, "::after").content))].join()`

// stop stops the job. It runs again when the test has ended.
func (j *shares) stop(b *browser) {
	b.t.Helper()
	b.expectFailedRequests()
	if err := j.Stop(patience); err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() {
		if err := j.Start(); err != nil {
			b.t.Fatal(err)
		}
		awaitPage(b.t, j.url)
	})
}

func showsAgesAfterAStop(b *browser, j *shares) {
	unlock(b, j.token)
	chooseView(b)
	b.await(ages, "^none$")

	j.stop(b)
	b.await("document.title", "^⚠ shares is unreachable")
	b.await(ages, `^"as of [\d.]+ s ago"$`)
	b.await(texts("#view-status"), `at checkpoint \d+, ([3-9]\.\d|\d\d) s old`)
	b.inspect("stopped")
}

func warnsWhileFrozen(b *browser, j *shares) {
	b.await(texts("#state"), "^running$")
	b.eval(element("#pause") + ".click()")
	b.await(ages, `^"as of [\d.]+ s ago"$`)

	j.stop(b)
	b.await("document.title", "^⚠ shares is unreachable")
	b.await(texts("#state, #frozen"), `^running\|The page is frozen\. At present, shares is unreachable\.$`)
	b.inspect("frozen")
}

func warnsWhileHidden(b *browser, j *shares) {
	// A browser without a window hides no tab.
	b.eval(`Object.defineProperty(document, "hidden", { value: true })`)
	b.await(ages, `^"as of [\d.]+ s ago"$`)

	j.stop(b)
	b.await("document.title", "^⚠ shares is unreachable")
}
