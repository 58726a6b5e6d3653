package render

import (
	"fmt"
	"maps"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// outageLines returns a line for each instance that cannot use a service.
func outageLines(sc Screen, s jobstatus.Status) (lines []string) {
	for _, service := range s.Services {
		for _, o := range service.Outages {
			state, where := sc.Paint(Yellow, "unavailable"), ""
			if o.Kind == jobstatus.CallMisconfigured {
				state = sc.Paint(Red, "configuration problem")
			}
			if len(s.Members) > 0 {
				where = " at " + o.Instance
			}
			lines = append(lines, fmt.Sprintf("%s: %s%s for %s: %s",
				s.StepName(service.Operator), state, where,
				duration.Format(seconds(o.Seconds).Round(time.Second)), o.Error))
		}
	}
	return lines
}

// allRetries returns the retries of Kafka requests by error code, and those of each service.
func allRetries(s jobstatus.Status) map[string]int64 {
	all := map[string]int64{}
	maps.Copy(all, s.Retries)
	for _, c := range s.Services {
		if c.Retries > 0 {
			all["service of "+s.StepName(c.Operator)] += c.Retries
		}
	}
	return all
}

// serviceRows lists the operators and sinks that call a service.
func serviceRows(s jobstatus.Status) [][]string {
	rows := [][]string{{"SERVICE OF", "CALLS", "EVENTS", "MEAN BATCH", "MEAN LATENCY", "RETRIES", "FAILURES"}}
	for _, c := range s.Services {
		batch, latency := "-", "-"
		if calls := float64(c.Calls); calls > 0 {
			batch = fmt.Sprintf("%.1f", float64(c.Events)/calls)
			latency = duration.Format(seconds(c.Latency.SumSeconds / calls).Round(10 * time.Microsecond))
		}
		failures := map[jobstatus.CallFailure]int64{}
		for kind, n := range c.Failures {
			if n > 0 {
				failures[kind] = n
			}
		}
		rows = append(rows, []string{c.Operator, humanize.Comma(c.Calls), humanize.Comma(c.Events), batch, latency,
			humanize.Comma(c.Retries), countsText(failures)})
	}
	return rows
}

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }
