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

// checkpoints is a system's own report of its completed checkpoints: their number, their total
// duration, and the total time until all subtasks had acknowledged. Times are in seconds.
type checkpoints struct{ n, seconds, acknowledged float64 }

// mean returns the mean durations of the checkpoints since an earlier reading.
func (c checkpoints) mean(before checkpoints) (seconds, acknowledged float64) {
	n := c.n - before.n
	if n == 0 {
		return 0, 0
	}
	return (c.seconds - before.seconds) / n, (c.acknowledged - before.acknowledged) / n
}

// checkpoints queries the system's checkpoint statistics. Kafka Streams has none.
func (j job) checkpoints(ctx context.Context, of program) (c checkpoints, err error) {
	switch of {
	case runsWeir:
		// The three values are in the order of the fields of checkpoints.
		v, err := j.metrics(ctx, `duration_seconds_count{phase="total"}`, `duration_seconds_sum{phase="total"}`,
			`duration_seconds_sum{phase="barrier"}`)
		if err != nil {
			return c, err
		}
		return checkpoints{v[0], v[1], v[2]}, nil
	case runsFlink:
		return j.ofFlink(ctx)
	}
	return c, nil
}

// metrics returns the values of the Weir metrics whose names end with the given strings.
func (j job) metrics(ctx context.Context, names ...string) (values []float64, err error) {
	text, err := j.get(ctx, "/metrics")
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		_, rest, _ := strings.Cut(string(text), name)
		line, _, _ := strings.Cut(rest, "\n")
		v, err := strconv.ParseFloat(strings.TrimSpace(line), 64)
		if err != nil {
			return nil, fmt.Errorf("there is no metric %s", strings.TrimSpace(name))
		}
		values = append(values, v)
	}
	return values, nil
}

// ofFlink reads the checkpoint statistics from Flink's REST API, which reports milliseconds.
// Flink's checkpoint ends with the last acknowledgement, so both durations are the same.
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
	seconds := stats.Counts.Completed * stats.Summary.Duration.Avg / 1000
	return checkpoints{stats.Counts.Completed, seconds, seconds}, err
}

// getJSON calls get and decodes the JSON response into answer.
func (j job) getJSON(ctx context.Context, path string, answer any) error {
	text, err := j.get(ctx, path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, answer)
}

// get sends a GET request to the system and returns the response body.
func (j job) get(ctx context.Context, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d%s", j.port, path),
		http.NoBody)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", req.URL, resp.Status)
	}
	return io.ReadAll(resp.Body)
}
