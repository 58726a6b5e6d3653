package demo

import (
	_ "embed" // for the pipeline's text
	"fmt"
	"os"
	"path/filepath"
	"text/template"
	"time"

	"github.com/weirstream/weir/internal/tool/verify"
	"github.com/weirstream/weir/internal/tool/verify/sales"
)

//go:embed pipeline.yaml
var pipelineText string

// pipeline holds the values for the template pipeline.yaml, which also calls its exported methods.
type pipeline struct {
	Job     string
	Brokers []string
	Dir     string
	Topics  verify.Topics
	Sales   sales.Topics
}

// newPipeline names the topics after the job.
func newPipeline(job string, brokers []string, dir string) pipeline {
	return pipeline{
		Job: job, Brokers: brokers, Dir: dir,
		Topics: verify.Topics{
			Input: job + "-views", Passed: job + "-valid-views", ByUser: job + "-user-totals", ByPage: job + "-page-totals",
			DeadLetters: job + "-dead-letters", Ledger: job + "-weir-ledger",
		},
		Sales: sales.Topics{Products: job + "-products", Orders: job + "-orders", Sales: job + "-sales"},
	}
}

// WindowSize is the size of the windows that the check expects.
func (pipeline) WindowSize() time.Duration { return sales.WindowSize }

// Disorder is how far the generated orders are out of order.
func (pipeline) Disorder() time.Duration { return sales.Disorder }

const partitions = 4

// partitions returns the partition count of each topic, for verify.CreateTopics. The count 0 asks
// for a compacted topic with one partition, as the ledger needs.
func (p pipeline) partitions() map[string]int32 {
	t, s := p.Topics, p.Sales
	all := map[string]int32{t.Ledger: 0, t.DeadLetters: 1}
	for _, topic := range []string{t.Input, t.Passed, t.ByUser, t.ByPage, s.Products, s.Orders, s.Sales} {
		all[topic] = partitions
	}
	return all
}

// write writes the pipeline file into the pipeline's directory and returns its path.
func (p pipeline) write() (path string, err error) {
	t, err := template.New("pipeline").Parse(pipelineText)
	if err != nil {
		return "", fmt.Errorf("demo pipeline: %w", err)
	}
	path = filepath.Join(p.Dir, "pipeline.yaml")
	f, err := os.Create(path)
	if err != nil {
		return "", fmt.Errorf("demo pipeline: %w", err)
	}
	if err := t.Execute(f, p); err != nil {
		return "", fmt.Errorf("demo pipeline: %w", err)
	}
	return path, f.Close()
}
