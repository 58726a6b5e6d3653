package advice

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/tests/virtual/process"
)

// offered returns the last flag with a prefix that a text offers.
func (x text) offered(prefix string) string {
	x.t.Helper()
	return x.find(`(?s).*(` + prefix + `[^\s;]*)`)
}

// expireAnOrder lets retention delete an order that the job has not read.
func (u *user) expireAnOrder() {
	u.send(`{"customer":"ann","amount":500}`)
	u.trim()
}

// crashAfter starts the job with flags, and kills it as soon as it has logged a phrase.
func (u *user) crashAfter(flags, phrase string) {
	p := u.start(runJob + " " + flags)
	defer p.Kill()
	u.await(func() error { return wantText(p, phrase) })
}

func wantText(p *process.Process, phrase string) error {
	if !strings.Contains(p.Stdout.String()+p.Stderr.String(), phrase) {
		return errors.New(p.Stdout.Tail() + p.Stderr.Tail())
	}
	return nil
}

func TestAConsentToAGapAcceptsNoLaterOne(t *testing.T) {
	asUser(t, func(u *user) {
		u.begin()
		u.stop()
		u.expireAnOrder()
		flag := u.refused(runJob).offered("--accept-loss=orders")
		u.expireAnOrder()
		u.refused(runJob).says(flag)

		noCommits := u.fail(kmsg.Produce, "shop-weir-ledger", kerr.NotEnoughReplicas)
		u.crashAfter(flag, "skipping a gap")
		noCommits.Remove()
		time.Sleep(20 * time.Minute) // the transaction times out, so the next start cannot commit it
		u.expireAnOrder()
		u.job = u.start(runJob + " " + flag)
		u.finish()
		u.stop()

		u.expireAnOrder()
		u.job = u.start(u.refused(runJob + " " + flag).says("are gone").override())
		u.finish()
	})
}

func TestAConsentToARecreatedTopicAcceptsNoLaterOne(t *testing.T) {
	for _, topic := range []string{"orders", "totals"} {
		t.Run(topic, func(t *testing.T) {
			asUser(t, func(u *user) {
				u.begin()
				command := runJob
				for range 2 {
					u.stop()
					u.kafka.Endpoint.DeleteTopic(topic)
					u.run("weir topics create job.sql")
					command = u.refused(command).says("was deleted and created again").override()
					u.job = u.start(command)
					u.awaitOwnCommit()
				}
			})
		})
	}
}

func TestAConsentToAnEditAcceptsItOnlyOnce(t *testing.T) {
	for name, c := range map[string]struct{ was, is, flag string }{
		"state":  {"SUM(", "MAX(", "--drop-state=sums"},
		"nulls":  {"AS total", "AS total, COUNT(*) AS n", "--accept-nulls=sums"},
		"keys":   {"customer, SUM(amount) AS total FROM orders GROUP BY customer", trimmedKey, "--same-keys=sums"},
		"source": {"'topic' = 'orders'", "'topic' = 'sales'", "--accept-loss=orders"},
	} {
		t.Run(name, func(t *testing.T) {
			asUser(t, func(u *user) {
				u.kafka.CreateExactTopic("sales", 1)
				u.writeByView()
				u.begin()

				// The flag stays the same while the old job takes checkpoints, and restarts.
				u.save("old.sql")
				u.edit(c.was, c.is)
				u.stop()
				flag := u.refused(runJob).offered(c.flag)
				u.job = u.start("weir run old.sql")
				u.finish()
				u.run("weir plan job.sql --against checkpoint " + flag)
				u.run("weir upgrade job.sql --dry-run " + flag)
				u.stop()

				u.job = u.start(runJob + " " + flag)
				u.awaitOwnCommit()
				u.stop()

				// The job returns to the old script, and then gets the same edit again.
				back := "weir run old.sql " + flag
				u.job = u.start(back + " " + u.refused(back).offered(`--[a-z-]+=\w+@`))
				u.awaitOwnCommit()
				u.order("ann", 1)
				u.awaitOutput("weir state dump job.sql", "ann")
				u.stop()
				if again := u.refused(runJob + " " + flag).offered(c.flag); again == flag {
					u.t.Errorf("the second edit has the flag %s too", flag)
				}
			})
		})
	}
}

const trimmedKey = "TRIM(customer) AS customer, SUM(amount) AS total FROM orders GROUP BY TRIM(customer)"

func TestAConsentToAnEditAcceptsNoOther(t *testing.T) {
	asUser(t, func(u *user) {
		u.begin()
		flag := u.refusedEdit("SUM(", "MAX(").offered("--drop-state=totals")
		u.edit("MAX(", "MIN(")
		u.refused(runJob + " " + flag).says("would drop")
		u.refused("weir plan job.sql --against checkpoint " + flag).says(flag + " is not for this edit")
	})
}

func TestAFlagWithoutAnIncidentDoesNothing(t *testing.T) {
	asUser(t, func(u *user) {
		const command = runJob + " --accept-loss=orders,removed --drop-state=totals --accept-nulls=totals --same-keys=totals"
		u.begin()
		u.stop()
		u.job = u.start(command)
		u.finishHealthy()
		u.stop()

		u.expireAnOrder()
		u.refused(command).says("names no incident", "are gone")
		u.edit("SUM(", "MAX(")
		u.refused(command).says("would drop")
	})
}
