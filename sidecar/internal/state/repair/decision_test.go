package repair

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Each case in the file has the type of the key, a query, and the decision if orders lacks records up
// to March 2 at noon.
func TestTheHorizonFollowsFromTheQuery(t *testing.T) {
	content, err := os.ReadFile("testdata/horizons.txt")
	if err != nil {
		t.Fatal(err)
	}
	blocks := strings.Split(strings.TrimSpace(string(content)), "\n\n")
	missing := map[string]int64{"orders": time.Date(2024, 3, 2, 12, 0, 0, 0, time.UTC).UnixMilli()}
	file := filepath.Join(t.TempDir(), "job.sql")

	for _, block := range blocks[1:] {
		keyType, rest, _ := strings.Cut(block, "\n")
		query, want, _ := strings.Cut(rest, "\n=> ")
		if err := os.WriteFile(file, []byte(strings.Replace(blocks[0], "KEY_TYPE", keyType, 1)+query), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := config.Load(config.Options{File: file, PipelineOnly: true})
		if err != nil {
			t.Errorf("%s: %v", query, err)
			continue
		}

		lost := topology.ReachOf(c.Graph, "results", missing, record.NoTime)
		e := evidence{upserts: true, exists: true, lost: lost, both: lost, watermark: record.EndOfTime}
		d := e.decide()
		got := string(d.Treatment)
		if h := d.Horizon; h.Time != 0 {
			got += fmt.Sprintf(" %s [%s]", time.UnixMilli(h.Time).UTC().Format("01-02 15:04"), h.Last)
		}
		if got != want {
			t.Errorf("%s\ngot  %s (%s)\nwant %s", query, got, d.Reason, want)
		}
	}
}

func TestTheHorizonOfLocalDaysIsALocalMidnight(t *testing.T) {
	content, err := os.ReadFile("testdata/horizons.txt")
	if err != nil {
		t.Fatal(err)
	}
	tables, _, _ := strings.Cut(string(content), "\n\n")
	script := strings.NewReplacer("TIMESTAMP(3)", "TIMESTAMP_LTZ(3)", "KEY_TYPE", "TIMESTAMP(3)").Replace(tables) +
		"INSERT INTO results SELECT window_start, COUNT(*) FROM TUMBLE(orders, ts, INTERVAL '1' DAY) " +
		"GROUP BY window_start, window_end;"
	since := time.Date(2024, 3, 31, 0, 0, 0, 0, time.UTC)
	file := filepath.Join(t.TempDir(), "job.sql")

	for zone, want := range map[string]string{
		"Europe/Berlin":    "03-31 22:00 [2024-03-31 00:00:00]", // a day of 23 hours
		"America/New_York": "03-31 04:00 [2024-03-30 00:00:00]",
		"Asia/Kolkata":     "03-31 18:30 [2024-03-31 00:00:00]",
	} {
		if err := os.WriteFile(file, []byte("SET 'table.local-time-zone' = '"+zone+"';"+script), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := config.Load(config.Options{File: file, PipelineOnly: true})
		if err != nil {
			t.Fatal(err)
		}

		r := topology.ReachOf(c.Graph, "results", nil, since.UnixMilli()-1)
		if got := fmt.Sprintf("%s [%s]", time.UnixMilli(r.Time+1).UTC().Format("01-02 15:04"), r.Last); got != want {
			t.Errorf("%s: got %s, want %s", zone, got, want)
		}
	}
}

func TestAPipelineFileHasAHorizon(t *testing.T) {
	c, err := config.Load(config.Options{File: "testdata/horizon.yaml", PipelineOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	r := topology.ReachOf(c.Graph, "results", map[string]int64{"orders": 90_000}, record.NoTime)
	if r.Obstacle != "" || r.Time != 119_999 || r.Last != "60000" {
		t.Errorf("the reach is %+v", r)
	}
}

func TestTheDecisionForAnOutput(t *testing.T) {
	upTo := func(time int64) *topology.Reach { return &topology.Reach{Time: time, Stateful: true} }
	total := &topology.Reach{Stateful: true, Timeless: true, Obstacle: "a total"}
	for name, c := range map[string]struct {
		evidence
		want    checkpoint.Treatment
		horizon int64
	}{
		"whole input":           {evidence{unchanged: true}, checkpoint.Complete, 0},
		"whole input and since": {evidence{excluded: upTo(19)}, checkpoint.FromHorizon, 20},
		"whole total and since": {evidence{excluded: total}, checkpoint.Complete, 0},
		"changed total":         {evidence{lost: total}, checkpoint.Lossy, 0},
		"same total and since":  {evidence{lost: total, excluded: total, unchanged: true}, checkpoint.Kept, 0},
		"same total, named":     {evidence{lost: total, unchanged: true, named: true}, checkpoint.Lossy, 0},
		"same windows":          {evidence{lost: upTo(9), unchanged: true}, checkpoint.Kept, 0},
		"same windows, start":   {evidence{lost: upTo(9), unchanged: true, hasStart: true}, checkpoint.FromHorizon, 10},
		"same windows, since":   {evidence{lost: upTo(9), unchanged: true, excluded: upTo(4)}, checkpoint.FromHorizon, 10},
		"early since, named":    {evidence{lost: upTo(9), excluded: upTo(4), named: true}, checkpoint.Lossy, 5},
		"open window":           {evidence{lost: upTo(99)}, checkpoint.Kept, 0},
		"open window, named":    {evidence{lost: upTo(99), named: true}, checkpoint.Lossy, 100},
	} {
		c.upserts, c.exists, c.watermark, c.both = true, true, 50, c.lost
		if d := c.decide(); d.Treatment != c.want || d.Horizon.Time != c.horizon {
			t.Errorf("%s: got %+v, want %s from %d", name, d, c.want, c.horizon)
		}
	}
}
