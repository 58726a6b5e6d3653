//go:build bench

package driver

import (
	"bufio"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

// Counts are figures of Weir that do not depend on the speed of the machine, except through the
// number of checkpoints.
type Counts struct {
	// Steps are the records that the steps of the plan have received, for each event.
	Steps float64 `json:"steps_per_event,omitempty"`
	// Accesses are the look-ups of keys in the state, for each event.
	Accesses float64 `json:"state_accesses_per_event,omitempty"`
	// TablesMB is the size of the state in memory. The size of a checkpoint is no such figure: it
	// ranges from half of that to all of it, because Weir limits how much it compresses per second.
	TablesMB float64 `json:"tables_mb,omitempty"`
}

// readCounts adds up the metrics of the instances that listen on some addresses.
func readCounts(t *testing.T, addresses []string, events int) Counts {
	sums := map[string]float64{}
	for _, address := range addresses {
		addMetrics(t, address, sums)
	}
	return Counts{
		Steps:    sums["weir_operator_records_in_total"] / float64(events),
		Accesses: (sums["weir_state_hits_total"] + sums["weir_state_misses_total"]) / float64(events),
		TablesMB: sums["weir_state_bytes"] / 1e6,
	}
}

// addMetrics adds each sample of an instance to the sum of its metric.
func addMetrics(t *testing.T, address string, sums map[string]float64) {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/metrics", http.NoBody)
	must(t, err)
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("the metrics of %s: %s", address, response.Status)
	}

	lines := bufio.NewScanner(response.Body)
	for lines.Scan() {
		line := lines.Text()
		if !strings.HasPrefix(line, "weir_") {
			continue
		}
		value, err := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:], 64)
		must(t, err)
		sums[line[:strings.IndexAny(line, "{ ")]] += value
	}
	must(t, lines.Err())
}

// CountsTable returns a Markdown table that compares the Counts of Weir and of another system, with
// a row for each query. other is the title of that system. Flink reports no Counts, so the size of
// its checkpoint, which is not compressed, stands in for the size of its state.
func CountsTable(other string, pairs []Pair) string {
	if len(pairs) == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "| Query | Tables MB: Weir | %[1]s | Steps per event: Weir | %[1]s | "+
		"State accesses per event: Weir | %[1]s |\n", other)
	b.WriteString("|---|--:|--:|--:|--:|--:|--:|\n")
	for _, p := range pairs {
		tables, steps, accesses := p.Other.CheckpointMB, "", ""
		if counts := p.Other.Counts; counts != (Counts{}) {
			tables, steps, accesses = counts.TablesMB, fmt.Sprintf("%.1f", counts.Steps), fmt.Sprintf("%.1f", counts.Accesses)
		}
		fmt.Fprintf(&b, "| %s | %.1f | %.1f | %.1f | %s | %.1f | %s |\n",
			p.Query, p.Weir.TablesMB, tables, p.Weir.Steps, steps, p.Weir.Accesses, accesses)
	}
	return b.String()
}
