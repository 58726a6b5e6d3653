//go:build deploy

package web

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/programs"
)

// liveOrders has the addresses of a running examples/live-orders.
type liveOrders struct {
	t                  *testing.T
	shop, broker, weir string
}

func startLiveOrders(t *testing.T) liveOrders {
	program := programs.Build(t, "examples/live-orders")

	e := liveOrders{t, ports.Free(t), ports.Free(t), ports.Free(t)}
	port := func(address string) string { return strings.TrimPrefix(address, "127.0.0.1:") }
	i := programs.Start(t, "the example", []string{"TMPDIR=" + t.TempDir()}, "env", "-C", testrun.File("."),
		program, "-port", port(e.shop), "-broker-port", port(e.broker), "-weir-port", port(e.weir))
	t.Cleanup(func() {
		if err := i.Stop(patience); err != nil {
			t.Error(err)
		}
	})

	awaitPage(t, "http://"+e.shop+"/")
	awaitPage(t, "http://"+e.weir+"/api/v1/views/totals")
	return e
}

func awaitPage(t *testing.T, url string) {
	programs.Wait{Patience: patience}.Until(t, url, func() error {
		response, err := http.Get(url)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return errors.New(response.Status)
		}
		return nil
	})
}

// produce writes an order of one cent for each customer, past the service.
func (e liveOrders) produce(customers ...string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(e.broker), kgo.DefaultProduceTopic("orders"))
	if err != nil {
		e.t.Fatal(err)
	}
	defer client.Close()

	var records []*kgo.Record
	for _, customer := range customers {
		records = append(records, kgo.StringRecord(`{"cents":1,"customer":`+quote(customer)+"}"))
	}
	if err := client.ProduceSync(e.t.Context(), records...).FirstErr(); err != nil {
		e.t.Fatal(err)
	}
}

func TestLiveOrdersAndTheTableOfTheirView(t *testing.T) {
	t.Parallel()
	e := startLiveOrders(t)
	b := open(t, "http://"+e.shop+"/")
	takesOrders(b, e)

	b.visit("http://" + e.weir + "/")
	showsLiveRows(b, e)
	pagesAndFilters(b, e)
	keepsDigits(b)
}

func whole(text string) string { return "^" + regexp.QuoteMeta(text) + "$" }

func takesOrders(b *browser, e liveOrders) {
	b.tabTo("[name=customer]")
	b.submit(hostileShop)
	b.await(texts("[role=status]"), whole(hostileShop+": 250 cents in 1 order"))
	b.press(kb.Enter)
	b.await(texts("[role=status]"), whole(hostileShop+": 500 cents in 2 orders"))

	e.produce(hostileKey)
	b.await(texts("li"), whole(hostileShop+": 500 cents in 2 orders|"+hostileKey+": 1 cents in 1 order"))
	b.is(`window.hacked + " " + `+number("img, li *"), "undefined 0")
	b.screenshot("live-orders")
}

func showsLiveRows(b *browser, e liveOrders) {
	b.await(texts("#view-name option"), `\|totals$`)
	b.awaitRefresh()
	b.is(`performance.getEntriesByType("resource").some((r) => r.name.includes("/views/"))`, "false")

	b.tabTo("#view-name")
	b.press("t")
	b.await(texts("#view-rows :is(th, td)"), whole("customer|orders|cents|"+hostileShop+"|2|500|"+hostileKey+"|1|1"))
	e.produce(hostileKey)
	b.await(texts("#view-rows td"), whole(hostileShop+"|2|500|"+hostileKey+"|2|2"))
	b.is(`window.hacked + " " + `+number("#view-rows td *"), "undefined 0")
}

func pagesAndFilters(b *browser, e liveOrders) {
	var customers []string
	for i := range 150 {
		customers = append(customers, fmt.Sprintf("c%03d", i))
	}
	e.produce(customers...)
	b.await(texts("#view-status"), `^100 rows on page 1 at checkpoint \d+`)
	b.inspect("view")
	b.tabTo("#view-next")
	b.press(kb.Enter)
	b.await(texts("#view-rows td:first-child"), whole(strings.Join(customers[98:], "|")))

	b.eval(element("#view-comparison") + ".focus()")
	b.press("s" + kb.Tab)
	b.submit("c01")
	b.await(texts("#view-rows td:first-child"), whole(strings.Join(customers[10:20], "|")))
	b.resize(400, 800)
	b.await("document.documentElement.scrollWidth <= innerWidth", "true")

	b.expectFailedRequests()
	b.eval(element("#view-column") + `.value = "cents"`)
	b.press(kb.Enter)
	b.await(texts("#view-status, #view-rows td"), `^The rows cannot be read: column cents [^|]*$`)
}

// keepsDigits gives the table values that the example's view does not have.
func keepsDigits(b *browser) {
	reply := `{"rows":[{"n":` + balance + `,"1":1.10,"list":[{"a\"":0.10}],"text":"null","none":null}]}`
	b.eval(`import("./assets/rows-table.js").then(({ rowsOf, columnsOf, rowsTable }) => {
		const rows = rowsOf(` + quote(reply) + `);
		document.body.append(rowsTable(columnsOf({ columns: [] }, rows), rows).at(-1));
	})`)
	b.await(texts("body > table td"), whole(balance+`|1.10|[{"a\"":0.10}]|null|NULL`))
}

// showsViewUntilLocked needs the job of testdata/orders.yaml, and an unlocked page.
func showsViewUntilLocked(b *browser) {
	b.await(texts("#view-name option"), `\|revenue$`)
	b.eval(element("#view-name") + ".focus()")
	b.press("r")
	b.await(texts("#view-rows td"), `^s0\|`)

	b.eval(element("#token-submit") + ".click()")
	b.await(texts("#view-status, #view-rows td"), `^Locked[^|]*$`)
	b.eval(element("#view-name") + `.value = ""`)
	b.tabTo("#token")
	b.submit(token)
	b.await(texts("#access"), "^Unlocked")
}
