package advice

import (
	"fmt"
	"maps"
	"testing"
)

// keysOf returns the keys that have a row in the topic totals.
func (u *user) keysOf() map[string]bool {
	keys := map[string]bool{}
	for _, r := range u.kafka.ReadCommitted("totals") {
		keys[string(r.Key)] = true
		if r.Value == nil {
			delete(keys, string(r.Key))
		}
	}
	return keys
}

func TestAnEditedKeyOfASinkNeedsARebuild(t *testing.T) {
	for name, c := range map[string]struct{ query, was, is, ann, bob string }{
		"format": {
			"customer, SUM(amount) AS total FROM orders GROUP BY customer", "'key.format' = 'raw'", "'key.format' = 'json'",
			`{"customer":"ann"}`, `{"customer":"bob"}`,
		},
		"columns of a stream": {
			"customer, amount FROM orders", "PRIMARY KEY NOT ENFORCED, total BIGINT)",
			", total BIGINT, PRIMARY KEY (customer, total) NOT ENFORCED)",
			`{"customer":"ann","total":10}`, `{"customer":"bob","total":20}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			asUser(t, func(u *user) {
				u.edit("customer, SUM(amount) AS total FROM orders GROUP BY customer", c.query)
				if name != "format" {
					u.edit("'raw'", "'json'")
				}
				u.order("ann", 10)
				u.order("bob", 20)
				u.job = u.start(runJob)
				u.await(func() error { return wantCount(len(u.keysOf()), 2) })

				u.edit(c.was, c.is)
				u.refused("weir upgrade job.sql --dry-run").says("keys:totals", "weir rebuild")
				u.stop()
				u.refused(runJob).says("would also stay under its former key", "--drop-state=keys:totals@")

				rebuild := u.start("weir rebuild job.sql --yes --accept=timing")
				u.await(func() error { return wantText(rebuild, "Start the roll") })
				u.job = u.start(runJob)
				u.ends(rebuild, 0)
				if got, want := u.keysOf(), map[string]bool{c.ann: true, c.bob: true}; !maps.Equal(got, want) {
					u.t.Errorf("the topic has the keys %v, want %v", got, want)
				}

				u.edit(c.is, c.was)
				u.run("weir rollback job.sql --dry-run --output json").says("cannot_continue_because", "keys:totals")
			})
		})
	}
}

func wantCount(got, want int) error {
	if got != want {
		return fmt.Errorf("got %d, want %d", got, want)
	}
	return nil
}

func TestTheKeyOfAnEmptySinkMayChange(t *testing.T) {
	asUser(t, func(u *user) {
		u.edit("'raw'", "'json'")
		u.job = u.start(runJob)
		u.awaitOwnCommit()
		u.edit("'key.format' = 'json'", "'key.format' = 'raw'")
		u.restart()
		u.finishHealthy()
	})
}

func TestAWiderKeyOfASinkKeepsItsRows(t *testing.T) {
	asUser(t, func(u *user) {
		u.edit("'raw'", "'json'")
		u.edit("customer STRING PRIMARY KEY NOT ENFORCED, total BIGINT",
			"customer STRING, total INT PRIMARY KEY NOT ENFORCED")
		u.edit("SUM(amount) AS total FROM orders GROUP BY customer", "amount FROM orders")
		u.order("ann", 10)
		u.job = u.start(runJob)
		u.await(func() error { return wantCount(len(u.keysOf()), 1) })
		u.edit("total INT", "total BIGINT")
		u.restart()
		u.awaitOwnCommit()
	})
}
