//go:build deploy

package web

import (
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// positiveRate matches a rate above zero.
const positiveRate = `(0\.[1-9]|[1-9][\d.]*K?)/s`

// lagGrowsWithoutFetch is true once a partition shows two lags at one position.
const lagGrowsWithoutFetch = `[...document.querySelectorAll("#lag-table tbody tr")].some((row) => {
	const [source, partition, lag, position] = [...row.cells].map((cell) => cell.textContent);
	return ((window.lags ??= {})[[source, partition, position]] ??= lag) !== lag;
})`

// One job goes through all phases, because starting a job and a browser takes most of the time.
func TestPageOfARunningJob(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	job := s.start("weir-0", "WEIR__HTTP__TOKEN="+token)
	b := open(t, job.url)

	showsHealthyJob(b)
	showsVerdictAndStorage(b)
	asksForToken(b)
	keepsRecordsText(b)
	showsResults(b)
	showsViewUntilLocked(b)
	b.inspect("healthy")

	s.slowService.Store(true)
	showsSlowService(b)
	b.inspect("slow")
	fitsNarrowWindow(b)

	s.serviceDown.Store(true)
	showsOutage(b)
	s.serviceDown.Store(false)

	s.slowService.Store(false)
	s.slowBroker.Store(true)
	b.await(texts("#diagnosis strong"), `^The bottleneck is sink declined: it waits for Kafka`)
	b.await(texts(node("fraud_check")+" .condition, "+node("sink/declined")+" .condition"),
		`^Backpressured \d+%\|Bottleneck$`)
	b.screenshot("slow-broker")
	s.slowBroker.Store(false)

	survivesRestart(b, job)
	recoversFromAnInterruptedLoad(b, job)
}

func showsHealthyJob(b *browser) {
	b.await(texts("h1, #state, #diagnosis strong"), `^orders\|running\|No bottleneck: records are flowing`)
	b.is(texts(".node .name"), "orders|customers|enriched|fraud_check|per_shop|revenue|declined|orders-dead")
	b.is(number(".edge.records")+` + " " + `+texts(".edge.errors text"), "6 errors")
	b.await(texts(node("orders")+" .flow"), "^"+positiveRate+" · lag ")
	b.await(texts(node("enriched")+" .flow"), "^"+positiveRate+" → "+positiveRate+"$")
	b.await(texts(node("sink/revenue")+" .flow"), "^"+positiveRate+"$")
	b.await(texts(node("per_shop")+" .detail"), `^watermark [\d.]+ (ms|s|min) behind$`)
	b.await(number(".checkpoint rect.barrier:not([height='0'])")+" >= 3 && "+
		number(".checkpoint rect.commit:not([height='0'])")+" >= 3", "true")
	b.is("getComputedStyle("+element(".dead_letters .outline")+").strokeDasharray", "none")
	b.is(number("#lag-table tbody tr"), "14")
	b.await(texts("#instance-table td"), `^weir-0 .*\|coordinator\|0–1\|.*orders: 0–11.*\|[0-9a-f]{6,} \|.+$`)
	b.await(texts("#savepoint-table"), "^No savepoints")
}

func showsVerdictAndStorage(b *browser) {
	b.await(texts("#verdict .warning"), `orders is running with warnings\. Results are incomplete: `)
	b.await(texts("#state-table td"), `per_shop\|[1-9][\d.]* \w*B\|\+[1-9][\d.]* \w*B in `)
	b.await(texts("#disk-table td"), `state\.dir[^|]*\|weir-0\|[1-9].*\|checkpoint\.store`)
}

// asksForToken uses only the keyboard, as keepsRecordsText does.
func asksForToken(b *browser) {
	b.await(texts("#access, #letters"), `need the instance's http.token\.\|Locked\.$`)
	b.await(texts("#rejected"), "1 dead letter,")
	b.await(texts("#error-list"), "fraud_check sent 1 record with an error to the dead-letter topic")
	b.is(texts("#results"), "Locked.")
	b.is(`document.body.textContent.includes("hacked")`, "false")
	b.tabTo("#token")
	b.submit("not-the-right-token")
	b.await(texts("#access, #letters"), `does not match.*\|Locked\.$`)
	b.submit(token)
	b.await(texts("#access"), "^Unlocked")
	b.is(`localStorage.length + sessionStorage.length + document.cookie + location.search + `+
		element("#token")+".value", "0")
}

func keepsRecordsText(b *browser) {
	literal := regexp.QuoteMeta
	b.await(texts("#letters td"),
		`orders/\d+/\d+\|fraud_check\|.*`+literal(hostileError)+`\|`+literal(hostileKey)+`\|.*`+literal(hostileShop))
	b.tabTo("#lookup-operator")
	b.press("f")
	b.tabTo("#lookup-key")
	b.submit(hostileKey)
	b.await(texts("#lookup-result pre"), `"balance": `+balance)
	b.await("JSON.parse("+texts("#lookup-result pre")+").key", "^"+literal(hostileKey)+"$")
	b.is(`window.hacked + " " + `+number("main script, main img, #records svg"), "undefined 0")
	b.submit("?")
	b.await(texts("#lookup-result"), `^Nothing was found for this key in checkpoint \d+.* is keyed by customer:`)
}

func showsResults(b *browser) {
	b.tabTo("#result-sink")
	b.eval(element("#results") + ".scrollIntoView()")
	b.await(texts("#results td"), `revenue/\d+/\d+\|[^|]+\|\{.*"revenue":`)
	b.press("d")
	b.await(texts("#results td"), `declined/\d+/\d+\|`)
}

func showsSlowService(b *browser) {
	b.tabTo(node("fraud_check"))
	b.is("getComputedStyle("+element(node("fraud_check")+" .ring")+").strokeWidth", "3px")
	b.await(texts("#diagnosis strong"), `^The bottleneck is fraud_check: it waits for its service \d+% of the time\.$`)
	// The nodes are in the order of showsHealthyJob.
	b.await(texts(".node .condition"), `^(Backpressured \d+%\|){3}Bottleneck(\|Busy \d+%){4}$`)
	b.await(number(".bottleneck .icon:not([d='']), .backpressured .icon:not([d=''])"), "^4$")
	b.await(texts("#lag-table tbody tr:first-child td"), `^orders\|\d+\|[1-9][\d,]{2,}\|`)
	b.await(lagGrowsWithoutFetch, "true")
	b.await(texts("#node"), "^fraud_check call.*Waits for service.*Call latency")
	b.is(`document.activeElement.dataset.node`, "fraud_check")

	b.press(kb.Tab + kb.Enter)
	b.await(texts("#node h3"), "^per_shop ")
	b.press(kb.Escape)
	b.await(texts("#node h3"), "^fraud_check ")
	b.eval("(document.activeElement.blur(), scrollTo(0, 0))")
}

func showsOutage(b *browser) {
	b.await(texts("#verdict .error"), `has been unavailable to weir-0 .* Records waiting in the job: [1-9]`)
	b.await(texts("#figures > div"), `\|Waiting in the job[1-9]`)
	b.await(texts("#node dl > div"), `\|Retries[1-9]`)
	b.screenshot("outage")
}

func fitsNarrowWindow(b *browser) {
	b.resize(400, 800)
	top := func(id string) string { return element(node(id)) + ".getBoundingClientRect().top" }
	b.await(top("orders")+" < "+top("enriched")+" && "+top("enriched")+" < "+top("fraud_check"), "true")
	b.is("document.documentElement.scrollWidth <= innerWidth", "true")
	b.screenshot("narrow")
	b.resize(1440, 900)
}

func survivesRestart(b *browser, job *process) {
	b.expectFailedRequests()
	if err := job.Kill(); err != nil {
		b.t.Fatal(err)
	}
	b.await(texts("#state, #verdict"), `^unreachable\|.*The instance is unreachable\. The figures are from `)
	b.is(number(".node"), "8")
	b.inspect("unreachable")
	if err := job.Start(); err != nil {
		b.t.Fatal(err)
	}
	b.await(texts("#notices"), `^The instance restarted at `)
	b.await(texts("#state, "+node("fraud_check")+" .flow"), `^running\|`+positiveRate)
	b.await(texts("#identity"), `attempt \d+ \(instance weir-0 began to coordinate the job\)`)
	b.await(number(".timeline .restart"), "^[1-9]")
	if text := b.eval("document.body.innerText"); strings.Contains(text, "NaN") || strings.Contains(text, "undefined") {
		b.t.Errorf("the page says:\n%s", text)
	}
	b.screenshot("restarted")
}
