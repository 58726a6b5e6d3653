package view

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

const sharingPipeline = `version: 1
job: job
compiler: {share_operators: true}
sources:
  a: {topic: a, format: json}
operators:
  first: {from: a, key: k, aggregate: {n: sum(n)}}
  second: {from: a, key: k, aggregate: {n: sum(n)}}
  pairs: {from: first, key: key, join: {with: second, key: key, ttl: forever}}
sinks:
  x: {from: pairs, topic: x}
`

func TestAnOperatorShowsTheStateThatItShares(t *testing.T) {
	c, err := config.Parse("pipeline.yaml", []byte(sharingPipeline), nil)
	if err != nil {
		t.Fatal(err)
	}
	job, err := offline.Start(offline.Options{Graph: c.Graph})
	if err != nil || job.Shortcuts() == nil {
		t.Fatal("the job shares nothing: ", err)
	}
	if _, err := job.Append("a", record.Record{Value: []byte(`{"k":"a","n":17}`)}); err != nil {
		t.Fatal(err)
	}

	v, _ := viewOf(t, job)
	if err := v.describe([]byte(job.Plan().Blueprint().Text())); err != nil {
		t.Fatal(err)
	}

	row, err := v.Get(t.Context(), "second", "a")
	if err != nil || row.Operator != "second" || !strings.Contains(string(row.Value), "17") {
		t.Errorf("Get returns %v, %v", row, err)
	}

	rows := 0
	err = v.Dump(t.Context(), "second", "", func(*Row) error {
		rows++
		return nil
	})
	if err != nil || rows != 1 {
		t.Errorf("Dump visits %d rows, and returns %v", rows, err)
	}
}
