package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// checkpoints are how many a system has completed, and what they took in seconds, as it says itself.
type checkpoints struct{ n, seconds float64 }

// mean is what one took since an earlier reading.
func (c checkpoints) mean(before checkpoints) float64 {
	if c.n == before.n {
		return 0
	}
	return (c.seconds - before.seconds) / (c.n - before.n)
}

// checkpoints asks the system. Kafka Streams has none.
func (j job) checkpoints(ctx context.Context, of program) (c checkpoints, err error) {
	switch of {
	case runsWeir:
		text, err := j.get(ctx, "/metrics")
		c.n, c.seconds = metric(text, `duration_seconds_count{phase="total"}`), metric(text, `duration_seconds_sum{phase="total"}`)
		return c, err
	case runsFlink:
		return j.ofFlink(ctx)
	}
	return c, nil
}

// metric is the value of a metric whose name ends like this.
func metric(text []byte, name string) float64 {
	_, rest, _ := strings.Cut(string(text), name)
	line, _, _ := strings.Cut(rest, "\n")
	v, _ := strconv.ParseFloat(strings.TrimSpace(line), 64) // 0 where there is none yet
	return v
}

func (j job) ofFlink(ctx context.Context) (c checkpoints, err error) {
	path, err := j.flinkJob(ctx)
	if err != nil {
		return c, err
	}
	var stats struct {
		Counts  struct{ Completed float64 }
		Summary struct {
			Duration struct{ Avg float64 } `json:"end_to_end_duration"`
		}
	}
	err = j.getJSON(ctx, path+"/checkpoints", &stats)
	return checkpoints{stats.Counts.Completed, stats.Counts.Completed * stats.Summary.Duration.Avg / 1000}, err
}

// getJSON is get for an answer in JSON.
func (j job) getJSON(ctx context.Context, path string, answer any) error {
	text, err := j.get(ctx, path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, answer)
}

// get asks the system over HTTP.
func (j job) get(ctx context.Context, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d%s", j.port, path), http.NoBody)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(resp.Body)
}
