//go:build integration

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/delivertest"
)

// TestDeliverSurvivesKills kills instances of a job whose service fails every tenth call. The
// service must get exactly the committed results, although the topic also has aborted ones.
func TestDeliverSurvivesKills(t *testing.T) {
	t.Parallel()
	service := delivertest.Start(t)
	service.Answer(func([]delivertest.Event) int {
		if rand.IntN(10) == 0 {
			return http.StatusInternalServerError
		}
		return http.StatusOK
	})
	b := newBed(t, 1, several(t, 3), func(p *pipeline) { p.Deliver, p.Light, p.Interval = service.URL, true, time.Second })
	topic := b.Topics.ByUser
	for _, role := range []jobstatus.Role{jobstatus.RoleWorker, jobstatus.RoleCoordinator} {
		victim := b.early(role)
		b.awaitDeliveries(victim)
		b.awaitCommit("all instances are at work")
		b.awaitUncommitted(topic)
		b.restart(victim)
	}
	b.awaitCommit("the kills")
	b.judge()

	committed := b.kafka.ReadCommitted(topic)
	aborted := delivertest.Without(b.kafka.ReadAll(topic), committed)
	if len(aborted) == 0 {
		t.Error("the kills have aborted no result")
	}
	if service.Compare(topic, committed) != nil { // the stop has come before the last calls
		b.startAll()
		b.kafka.Until("the delivery of all committed results and no other", func(context.Context) error {
			return service.Compare(topic, committed)
		})
	}
	t.Logf("%d results committed and delivered, %d delivered again, %d aborted",
		len(committed), service.Repeats(), len(aborted))
}

// awaitDeliveries waits until m shows one reader for each partition, and all have delivered records.
func (b *bed) awaitDeliveries(m *member) {
	b.t.Helper()
	b.kafka.Until("deliveries in all partitions", func(ctx context.Context) error {
		s, err := m.status(ctx)
		if err == nil && (len(s.Deliveries) != partitions ||
			slices.ContainsFunc(s.Deliveries, func(d jobstatus.Delivery) bool { return d.Records == 0 })) {
			err = fmt.Errorf("%s shows %+v", m.id, s.Deliveries)
		}
		return err
	})
}

// awaitUncommitted waits until an open transaction has records in a topic.
func (b *bed) awaitUncommitted(topic string) {
	b.t.Helper()
	b.kafka.Until("uncommitted results", func(context.Context) error {
		if o := b.kafka.Offsets(topic)[0]; o.LastStable >= o.High {
			return fmt.Errorf("partition 0 is stable up to its end, %d", o.High)
		}
		return nil
	})
}
