package main

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

// TestCheckpoints reads what the systems say of their checkpoints.
func TestCheckpoints(t *testing.T) {
	answers := http.NewServeMux()
	for path, text := range map[string]string{
		"/metrics": "weir_checkpoint_phase_duration_seconds_sum{phase=\"freeze\"} 9\n" +
			"weir_checkpoint_phase_duration_seconds_sum{phase=\"total\"} 3\nweir_checkpoint_phase_duration_seconds_count{phase=\"total\"} 12\n",
		"/jobs":                `{"jobs":[{"id":"7a","status":"RUNNING"}]}`,
		"/jobs/7a/checkpoints": `{"counts":{"completed":12,"failed":1},"summary":{"end_to_end_duration":{"min":1,"avg":250}}}`,
	} {
		answers.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(text)) })
	}
	server := httptest.NewServer(answers)
	defer server.Close()
	port := server.Listener.Addr().(*net.TCPAddr).Port
	for _, s := range []system{weir, flink} {
		got, err := job{port: port}.checkpoints(t.Context(), s.program)
		if err != nil || got != (checkpoints{n: 12, seconds: 3}) {
			t.Errorf("%s: %+v, %v", s.name, got, err)
		}
		if mean := got.mean(checkpoints{n: 2, seconds: 1}); mean != 0.2 {
			t.Errorf("%s: a mean of %v", s.name, mean)
		}
	}
}
