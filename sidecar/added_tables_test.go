package sidecar_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/tests/virtual"
)

func TestATableWithoutTimeFindsNewPartitionsAndTopicsQuickly(t *testing.T) {
	virtual.Test(t, testATableWithoutTimeFindsNewPartitionsAndTopicsQuickly)
}

func testATableWithoutTimeFindsNewPartitionsAndTopicsQuickly(t *testing.T) {
	r := fakeRegions(t, allRegions)
	c, err := config.Parse("p.yaml", fmt.Appendf(nil, `{version: 1, job: %s,
  sources: {src: {topic_pattern: '%s\..*', format: string, table: true}},
  sinks: {copies: {from: src, topic: %s}}}`, r.settings.Job, r.in, r.copies), nil)
	if err != nil {
		t.Fatal(err)
	}
	r.settings.Graph, r.settings.Discovery = c.Graph, time.Hour
	r.create("eu", 1)
	r.write("eu", 0, 1)
	r.start()
	awaitValues(r.e, r.copies, "1")
	r.e.AddPartitions(r.in+".eu", 2)
	r.write("eu", 1, 2)
	awaitValues(r.e, r.copies, "1 2")
	r.create("us", 1)
	r.write("us", 0, 3)
	awaitValues(r.e, r.copies, "1 2 3")
	r.stop()
}
