//go:build integration

package chaos

import (
	"context"
	"crypto/md5"
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"text/template"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/s3test"
)

//go:embed shop.sql
var shopScript string

// Each second of event time has one order for each shop, and a shop is a partition.
const (
	shopCount, shopCustomers = 3, 1000
	// paidAfter is the number of seconds from an order to its payment.
	paidAfter = 20
)

// shopJob is a deployment of shop.sql, with its database and its service.
type shopJob struct {
	*deployment
	db *postgrestest.Server
	// Service is the URL of fee_of.
	Service     string
	serviceDown atomic.Bool
	producer    *kgo.Client
	// seconds is the event time that the input has reached. The feeder owns it until it has ended.
	seconds int
}

func startShopJob(t *testing.T) *shopJob {
	s := &shopJob{db: postgrestest.Start(t)}
	s.deployment = &deployment{bed: idleBed(t, testrun.Number(t, "SEED", 1), three, func(p *pipeline) {
		p.Light = true
		if !p.KafkaStore {
			p.S3 = throttle(t, s3test.Start(t).URL, 4_000_000)
		}
	})}
	for _, topic := range []string{"orders", "payments", "fees", "customers", "revenue", "archive"} {
		s.kafka.CreateExactTopic(s.Job+"-"+topic, shopCount)
	}

	service := httptest.NewServer(http.HandlerFunc(s.serveFees))
	t.Cleanup(service.Close)
	s.Service = service.URL
	t.Setenv("SHOP_DATABASE", s.db.URL())

	var script strings.Builder
	s.must(template.Must(template.New("shop").Parse(shopScript)).Execute(&script, s))
	s.file = filepath.Join(s.Dir, "shop.sql")
	s.must(os.WriteFile(s.file, []byte(script.String()), 0o600))

	s.ledger = s.followLedger()
	s.startOrders()
	s.add(3)
	s.awaitCommit("start")
	s.with(jobstatus.RoleCoordinator)
	return s
}

func feeOf(cents int) int { return 30 + cents/7 }

func (s *shopJob) serveFees(w http.ResponseWriter, r *http.Request) {
	var call struct {
		Keys []struct {
			Events []struct{ Value struct{ Cents int } }
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&call); err != nil || s.serviceDown.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}

	var entries []string
	for _, key := range call.Keys {
		entries = append(entries, fmt.Sprintf(`{"emit":[{"value":%d}]}`, feeOf(key.Events[0].Value.Cents)))
	}
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"keys":[%s]}`, strings.Join(entries, ","))
}

// noteOf returns 1 KiB of text, so that the state is large enough for preloads.
func noteOf(id int) string {
	random := rand.New(rand.NewPCG(uint64(id), 0))
	var note []byte
	for range 64 {
		note = fmt.Appendf(note, "%016x", random.Uint64())
	}
	return string(note)
}

// isPaid reports whether an order gets a payment, which has as many cents as its ID.
func isPaid(id int) bool { return id%5 != 0 }

// startOrders writes an order of each customer, and then ten seconds of event time each second.
func (s *shopJob) startOrders() {
	var err error
	s.producer, err = kgo.NewClient(kgo.SeedBrokers(s.kafka.Brokers()...), kgo.UnknownTopicRetries(-1),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))
	s.must(err)
	s.t.Cleanup(s.producer.Close)
	s.must(s.advance(shopCustomers / shopCount))

	ctx, stop := context.WithCancel(s.t.Context())
	s.stopFeed, s.fed = stop, make(chan error, 1)
	go func() {
		var err error
		for err == nil && sleep.For(ctx, 500*time.Millisecond) == nil {
			err = s.advance(5)
		}
		s.fed <- err
	}()
}

// advance writes the input of the next seconds.
func (s *shopJob) advance(seconds int) error {
	var records []*kgo.Record
	for id := s.seconds * shopCount; id < (s.seconds+seconds)*shopCount; id++ {
		shop, at := id%shopCount, id/shopCount*1000
		records = append(records, s.input("orders", shop, `{"id":%d,"shop":%d,"customer":%d,"note":%q,"ts":%d}`,
			id, shop, id%shopCustomers, noteOf(id), at))
		if isPaid(id) {
			payment := s.input("payments", shop, `{"id":%d,"cents":%[1]d,"ts":%d}`, id, at+paidAfter*1000)
			records = append(records, payment)
		}
	}

	s.seconds += seconds
	return s.producer.ProduceSync(s.t.Context(), records...).FirstErr()
}

func (s *shopJob) input(topic string, shop int, format string, args ...any) *kgo.Record {
	return &kgo.Record{Topic: s.Job + "-" + topic, Partition: int32(shop), Value: fmt.Appendf(nil, format, args...)}
}

// endInput closes all windows, with records of customer -1 that match nothing.
func (s *shopJob) endInput() {
	s.stopFeed()
	s.must(<-s.fed)

	at := (s.seconds + 3600) * 1000
	for shop := range shopCount {
		order := s.input("orders", shop, `{"id":-1,"customer":-1,"note":"","ts":%d}`, at)
		payment := s.input("payments", shop, `{"id":-2,"ts":%d}`, at)
		s.must(s.producer.ProduceSync(s.t.Context(), order, payment).FirstErr())
	}
}

// expected computes the rows of the sinks from the input.
func (s *shopJob) expected() (fees, revenue, customers []string) {
	type window struct{ shop, number int }
	firstID, total := map[window]int{}, map[window]int{}
	placed, spent, notes := map[int]int{-1: shopCount}, map[int]int{}, map[int]string{}

	for id := s.seconds*shopCount - 1; id >= 0; id-- {
		customer := id % shopCustomers
		placed[customer]++
		notes[customer] = max(notes[customer], noteOf(id))
		if !isPaid(id) {
			continue
		}

		w := window{id % shopCount, (id/shopCount + paidAfter) / 10}
		firstID[w] = id
		total[w] += feeOf(id)
		spent[customer] += feeOf(id)
		fees = append(fees, fmt.Sprintf(`{"id":%d,"fee":%d}`, id, feeOf(id)))
	}

	for w := range total {
		revenue = append(revenue, fmt.Sprintf("%d|%d", firstID[w], total[w]))
	}
	for c := range placed {
		customers = append(customers, fmt.Sprintf(`{"customer":%d,"placed":%d,"note":"%x","spent":%d}`,
			c, placed[c], md5.Sum([]byte(notes[c])), spent[c]))
	}
	return fees, revenue, customers
}

// judge ends the input, and compares all sinks with the expected rows.
func (s *shopJob) judge() {
	s.endInput()
	fees, revenue, customers := s.expected()

	s.awaitRows("fees", fees, func() (rows []string) {
		for _, r := range s.kafka.ReadCommitted(s.Job + "-fees") {
			rows = append(rows, string(r.Value))
		}
		return rows
	})
	s.awaitRows("customers", customers, func() []string {
		last := map[string]string{}
		for _, r := range s.kafka.ReadCommitted(s.Job + "-customers") {
			last[string(r.Key)] = string(r.Value)
		}
		return slices.Collect(maps.Values(last))
	})
	s.db.Await("SELECT first_id, total FROM revenue", revenue...)
	s.awaitRows("archive", fees, s.archived)

	s.t.Logf("exactly once: %d fees, %d windows, %d customers\n%v", len(fees), len(revenue), len(customers), s.faults)
}

func (s *shopJob) archived() (rows []string) {
	files, err := filepath.Glob(filepath.Join(s.Dir, "archive", "[^._]*.json*"))
	s.must(err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		s.must(err)
		rows = append(rows, strings.Fields(string(text))...)
	}
	return rows
}

// awaitRows waits until read returns the rows of want, in any order.
func (b *bed) awaitRows(sink string, want []string, read func() []string) {
	b.t.Helper()
	slices.Sort(want)
	b.kafka.Until("the rows of "+sink, func(context.Context) error {
		got := slices.Sorted(slices.Values(read()))
		for i := range min(len(got), len(want)) {
			if got[i] != want[i] {
				return fmt.Errorf("row %d of %d is %s, want %s of %d", i, len(got), got[i], want[i], len(want))
			}
		}
		if len(got) != len(want) {
			return fmt.Errorf("got %d rows, want %d", len(got), len(want))
		}
		return nil
	})
}
