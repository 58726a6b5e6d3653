package schemas

import (
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
)

const telemetrySchema = `{"type":"record","name":"reading","fields":[{"name":"sensor","type":"int"},
{"name":"stamp","type":"double"},{"name":"celsius","type":"double"},{"name":"humidity","type":["null","float"]}]}`

// telemetryScript summarizes the readings of each second. Their time is a DOUBLE of seconds.
const telemetryScript = `SET 'pipeline.name' = 'telemetry';
CREATE TABLE readings (
  sensor INT, stamp DOUBLE, celsius DOUBLE, humidity FLOAT,
  ts AS TO_TIMESTAMP_LTZ(stamp, 0), WATERMARK FOR ts AS ts - INTERVAL '1' SECOND
) WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'avro-confluent', 'avro-confluent.url' = '%[1]s');
CREATE TABLE summaries WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'avro-confluent',
  'avro-confluent.url' = '%[1]s') AS
SELECT sensor, FLOOR(MIN(stamp)) AS began, COUNT(*) AS n, AVG(celsius) AS mean, STDDEV_SAMP(celsius) AS deviation,
  MIN(celsius) AS lowest, PERCENTILE(celsius, 0.25) AS q1, PERCENTILE(celsius, 0.5) AS q2,
  PERCENTILE(celsius, 0.75) AS q3, MAX(celsius) AS highest,
  AVG(humidity) FILTER (WHERE CAST(humidity AS STRING) <> 'NaN') AS humidity
FROM TUMBLE(readings, ts, INTERVAL '1' SECOND) GROUP BY sensor, window_start, window_end`

// summaryOf computes the columns of the script from nine temperatures, whose quartiles are among them.
func summaryOf(celsius []float64) map[string]float64 {
	var mean, squares float64
	for _, x := range celsius {
		mean += x / 9
	}
	for _, x := range celsius {
		squares += (x - mean) * (x - mean)
	}
	sorted := slices.Sorted(slices.Values(celsius))
	for range sorted { // Go sorts NaN first, and SQL last
		if math.IsNaN(sorted[0]) {
			sorted = append(sorted[1:], sorted[0])
		}
	}
	return map[string]float64{
		"mean": mean, "deviation": math.Sqrt(squares / 8), "humidity": 40,
		"lowest": sorted[0], "q1": sorted[2], "q2": sorted[4], "q3": sorted[6], "highest": sorted[8],
	}
}

// startScript starts a SQL script, in which %[1]s stands for the URL of the registry.
func (r *rig) startScript(script string, o offline.Options) job {
	c, err := config.Parse("job.sql", fmt.Appendf(nil, script, r.registry.URL()), nil)
	must(r.t, err)
	r.t.Cleanup(c.CloseSchemas)
	must(r.t, c.LoadSchemas(r.t.Context(), slog.New(slog.DiscardHandler)))
	must(r.t, c.RegisterSchemas(r.t.Context()))
	o.Graph, o.Start, o.Retries = c.Graph, wallClock, true
	j, err := offline.Start(o)
	must(r.t, err)
	r.t.Cleanup(j.Close)
	return job{j, r.t}
}

func TestNaNOfASchemaPassesEachOperator(t *testing.T) {
	const tables = `SET 'pipeline.name' = 'j'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE s (sensor INT, celsius DOUBLE) WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'avro-confluent',
  'avro-confluent.url' = '%[1]s');
CREATE TABLE t (sensor INT PRIMARY KEY NOT ENFORCED, celsius DOUBLE) WITH ('connector' = 'upsert-kafka', 'topic' = 'in',
  'key.format' = 'json', 'value.format' = 'avro-confluent', 'value.avro-confluent.url' = '%[1]s');
CREATE TABLE o (sensor INT PRIMARY KEY NOT ENFORCED, celsius DOUBLE) WITH ('connector' = 'upsert-kafka', 'topic' = 'out',
  'key.format' = 'json', 'value.format' = 'json');
INSERT INTO o `
	for _, query := range []string{
		"SELECT * FROM s", "SELECT * FROM t", "SELECT sensor, SUM(celsius) FROM t GROUP BY sensor",
		"SELECT MAX(sensor), celsius FROM s GROUP BY celsius",
		"SELECT a.sensor, b.celsius FROM t a JOIN t b ON a.celsius = b.celsius",
		"SELECT a.sensor, b.celsius FROM s a JOIN t FOR SYSTEM_TIME AS OF PROCTIME() b ON a.sensor = b.sensor",
		"SELECT * FROM s QUALIFY ROW_NUMBER() OVER (PARTITION BY sensor ORDER BY celsius) = 1",
	} {
		t.Run(query, func(t *testing.T) {
			r := newRig(t)
			value := r.avro("in-value", telemetrySchema)(map[string]any{
				"sensor": int32(1), "stamp": 1.0, "celsius": math.NaN(), "humidity": nil,
			})
			j := r.startScript(tables+query, offline.Options{})
			j.send(keyed(`{"sensor":1}`, string(value)))
			j.End()
			j.run().want("out", `{"sensor":1} {"sensor":1,"celsius":"NaN"}`)
		})
	}
}

func TestTelemetryWithNaNIsSummarizedFromAvroToAvro(t *testing.T) {
	r, random := newRig(t), rand.New(rand.NewPCG(1, 0))
	encode := r.avro("in-value", telemetrySchema)
	j := r.startScript(telemetryScript, offline.Options{Subtasks: 2, Groups: 4, Random: random})

	const first, seconds, sensors = 1_800_000_000, 20, 3
	sent := map[[2]int][]float64{}
	for i := range seconds * 9 * sensors {
		sensor, tick := i%sensors, i/sensors
		celsius, humidity := 10+random.NormFloat64(), float32(40)
		if n := random.IntN(40); n < 4 {
			celsius = []float64{math.NaN(), math.NaN(), math.Inf(1), math.Inf(-1)}[n]
		}
		if tick%4 == 0 {
			humidity = float32(math.NaN())
		}
		window := [2]int{sensor, first + tick/9}
		sent[window] = append(sent[window], celsius)
		j.send(values(encode(map[string]any{
			"sensor": int32(sensor), "stamp": float64(window[1]) + float64(tick%9)/10, "celsius": celsius, "humidity": humidity,
		}))...)
		switch random.IntN(30) {
		case 0:
			must(t, j.Restart(j.Options()))
		case 1, 2:
			j.run()
		}
	}
	j.End()
	j.run()

	for _, out := range j.Output("out") {
		got := r.readAvro(out.Value).(map[string]any)
		window := [2]int{int(got["sensor"].(int64)), int(got["began"].(float64))}
		if got["n"] != int64(len(sent[window])) {
			t.Fatalf("%v: got %v of %d readings", window, got, len(sent[window]))
		}
		for name, want := range summaryOf(sent[window]) {
			if x := got[name].(float64); x != want && !(math.Abs(x-want) < 1e-9) && !(math.IsNaN(x) && math.IsNaN(want)) {
				t.Errorf("%v: %s of %v is %v, want %v", window, name, sent[window], x, want)
			}
		}
		delete(sent, window)
	}
	if len(sent) > 0 {
		t.Errorf("%d windows have no summary", len(sent))
	}
}
