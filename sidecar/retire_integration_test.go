//go:build integration

package sidecar_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/postgrestest"
)

func TestSeeksAndRetirementOnKafka(t *testing.T) {
	e := kafkatest.Start(t).Endpoint
	acceptSeeks(t, e.Run)
	acceptRetirement(t, e)
	acceptRetirementBesideOthers(t, e)

	b := newBench(t, e, statestore.Memory)
	b.process(10)
	b.retire(sidecar.RetireOptions{}, "output topic, output topic")
	b.check()
	b.retire(retireAll, "")
}

func TestSeekAndRetirementNameMissingACLs(t *testing.T) {
	s, b := fewRights(t)
	b.process(10)
	b.refusesRetirement("the Read ACL")
	err := fmt.Sprint(b.tryRetirement(sidecar.RetireOptions{}))
	if strings.Count(err, "the Delete ACL") != 2 {
		t.Errorf("want an error for the group and the ledger: %s", err)
	}

	b.settings.Restore.Seek = []string{"src=group:hidden"}
	_ = b.refusedWith("the Describe ACL")
	b.settings.Restore.Seek = nil
	b.process(10)
	b.check()

	s.Transactional("hidden").Begin().Write(b.counts, kafkatest.Record{Value: []byte("x")}).Commit()
	s.Allow(kafkatest.Guest, kmsg.ACLResourceTypeGroup, b.settings.Group, kmsg.ACLOperationDelete)
	for _, topic := range []string{b.counts, b.copies, b.settings.Ledger} {
		s.Allow(kafkatest.Guest, kmsg.ACLResourceTypeTopic, topic, kmsg.ACLOperationAll)
	}
	s.Deny(kafkatest.Guest, kmsg.ACLResourceTypeTransactionalId, "hidden", kmsg.ACLOperationDescribe)
	b.retire(retireAll, "output topic")
}

func TestRetirementWithPostgreSQL(t *testing.T) {
	const warning = "already has records"
	b := newPostgresBench(t, postgrestest.Start(t).Create(t))
	b.fill()
	b.wantWarned(warning, false)
	b.stop()
	b.retire(sidecar.RetireOptions{}, "output topic, destination, offsets")

	b.in = b.e.CreateTopic("other", 4)
	b.writeTo(b.db.URL())
	b.produce(10)
	b.start()
	b.awaitRows(110)
	b.wantWarned(warning, true)
	b.stop()

	b.db.Query("INSERT INTO weir_offsets VALUES ('t', '" + b.copies + "@other', 0, 0, 0, 'other', 't', 1)")
	b.retire(retireAll, "destination")
	b.db.Await("SELECT topic_id, (SELECT count(*) FROM t) FROM weir_offsets", "other|110")
}
