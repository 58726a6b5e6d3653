package upgrade

import (
	"errors"
	"testing"
	"time"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/tests/kafkatest"
)

func TestARollbackPastADeletedTopicOffersTheFlagOfTheRestore(t *testing.T) {
	c, err := config.Parse("p.yaml", []byte(`{version: 1, job: j, sources: {in: {topic_pattern: "in-.*", format: json}},
  sinks: {s: {from: in, topic: out}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	f := kafkatest.Fake(t)
	f.CreateExactTopic("in-b", 1)
	var j Job
	j.Settings.Graph, j.Settings.Kafka.Brokers, j.Settings.Timeouts.Start = c.Graph, f.Brokers(), time.Minute
	saved := []record.Position{
		{Source: "in/in-a", Topic: "in-a", Partition: 1, Offset: 3}, {Source: "in/in-a", Topic: "in-a", Offset: 4},
		{Source: "in/in-b", Topic: "in-b", Offset: f.Offsets("in-b")[0].High},
	}
	list, err := j.replayedInputs(t.Context(), saved, saved, nil)
	if err != nil {
		t.Fatal(err)
	}

	j.Settings.AcceptLoss = []string{consumer.LossAt(saved[0])}
	gone, ok := errors.AsType[*goneError](j.firstGone(list))
	if !ok || gone.Loss() != inputs.DeletionAt(saved[0]) {
		t.Fatalf("got %+v", gone)
	}
	j.Settings.AcceptLoss = []string{gone.Loss()}
	if err := j.firstGone(list); err != nil {
		t.Error(err)
	}
}
