package timers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/servicetest"
)

// gap is the pause that ends a visit.
const gap = 700 * time.Millisecond

// pair is the state and the result of visits. For a click, it has the count of the visit so far and the
// seq of that click. At the end of a visit, it has the negated count and the last seq.
type pair struct {
	A int `json:"a"`
	B int `json:"b"`
}

func visits(c *weir.Context[pair, pair], e weir.Event[click]) error {
	visit, _ := c.State()
	if e.Timer != "" {
		c.Emit(pair{-visit.A, visit.B})
		c.ClearState()
		return nil
	}
	visit = pair{visit.A + 1, e.Value.Seq}
	c.SetState(visit)
	c.Emit(visit)
	c.SetTimer("end", c.Now().Add(gap))
	return nil
}

// visitsInService is visits for a service.
func visitsInService(in *servicetest.Invocation) error {
	var visit pair
	if in.State != nil {
		if err := json.Unmarshal(in.State, &visit); err != nil {
			return err
		}
	}
	if in.Timer != "" {
		in.State, in.Results = []byte("null"), []servicetest.Result{{Value: pair{-visit.A, visit.B}}}
		return nil
	}

	var c struct{ Seq int }
	if err := json.Unmarshal(in.Value, &c); err != nil {
		return err
	}
	visit = pair{visit.A + 1, c.Seq}
	in.State = fmt.Appendf(nil, `{"a":%d,"b":%d}`, visit.A, visit.B)
	in.Results, in.Timers["end"] = []servicetest.Result{{Value: visit}}, new(in.Now+gap.Milliseconds())
	return nil
}

// inEachLanguage runs a test with each way to provide visits, whose declaration it passes.
func inEachLanguage(t *testing.T, test func(j *job, declaration string)) {
	const head = "CREATE FUNCTION visits(input TABLE) RETURNS TABLE (a INT, b INT) "
	async := func(_ context.Context, c *weir.Context[pair, pair], e weir.Event[click]) error { return visits(c, e) }
	service := httptest.NewServer(servicetest.Service{Func: visitsInService, Partial: true})
	t.Cleanup(service.Close)

	for name, f := range map[string]struct {
		options []weir.Option
		tail    string
	}{
		"go":      {[]weir.Option{weir.WithFunc("visits", visits)}, "LANGUAGE GO;"},
		"async":   {[]weir.Option{weir.WithAsyncFunc("visits", async, weir.AsyncOptions{})}, "LANGUAGE GO;"},
		"service": {nil, "WITH ('url' = '" + service.URL + "', 'batch' = '4');"},
	} {
		t.Run(name, func(t *testing.T) { eachSeed(t, f.options, func(j *job) { test(j, head+f.tail) }) })
	}
}

// visitsOf returns the results of visits for clicks in the given order. clock gives the time of each.
// The results have that time if hasRowTime is true.
func visitsOf(sorted []click, clock func(click) time.Time, hasRowTime bool) (results []result) {
	add := func(who, a, b int, at time.Time) {
		r := result{Who: who, A: a, B: b}
		if hasRowTime {
			r.At = sqlTime(at)
		}
		results = append(results, r)
	}
	for who := range users {
		own := slices.DeleteFunc(slices.Clone(sorted), func(c click) bool { return c.Who != who })
		count := 0
		for i, c := range own {
			count++
			add(who, count, c.Seq, clock(c))
			if end := clock(c).Add(gap); i+1 == len(own) || clock(own[i+1]).After(end) {
				add(who, -count, c.Seq, end)
				count = 0
			}
		}
	}
	return results
}

func eventTime(c click) time.Time { return c.TS }

// The edit renames the view, adds a query, and takes the arguments by position.
func TestFunctionsInEventTimeAreExactThroughCrashesAndAnEdit(t *testing.T) {
	inEachLanguage(t, func(j *job, declaration string) {
		j.start(clicks + declaration + `CREATE VIEW seen AS SELECT * FROM
			visits(input => TABLE clicks PARTITION BY who, on_time => DESCRIPTOR(ts), uid => 'visits');
			INSERT INTO results SELECT * FROM seen;`)
		j.feed(40, eventTime)
		j.commit()
		must(j.t, j.restart(clicks+declaration+windowOfClicks+`INSERT INTO results SELECT who, a, b, rowtime
			FROM TABLE(visits(TABLE clicks PARTITION BY who, DESCRIPTOR(ts), 'visits')) v;`))
		j.feed(40, eventTime)
		j.finish()

		sorted := slices.SortedStableFunc(slices.Values(j.input), func(a, b click) int { return a.TS.Compare(b.TS) })
		j.expect(visitsOf(sorted, eventTime, true))
	})
}

func TestOrderBySortsTheRowsOfOneTime(t *testing.T) {
	inEachLanguage(t, func(j *job, declaration string) {
		j.start(clicks + declaration + `INSERT INTO results SELECT * FROM
			visits(TABLE clicks PARTITION BY who ORDER BY (ts, n DESC, due), DESCRIPTOR(ts));`)
		j.feed(80, func(c click) time.Time { return origin.Add(-time.Duration(c.Seq) * time.Second) })
		j.finish()

		sorted := slices.SortedFunc(slices.Values(j.input), func(a, b click) int {
			return cmp.Or(a.TS.Compare(b.TS), b.N-a.N, a.Due.Compare(b.Due))
		})
		j.expect(visitsOf(sorted, eventTime, true))
	})
}

// The edit gives the table event time, which must not become the clock of the function.
func TestFunctionsOnTheWallClockAreExactThroughCrashesAndAnEdit(t *testing.T) {
	const insert = "INSERT INTO results SELECT who, a, b, NULL FROM visits(TABLE clicks PARTITION BY who);"
	inEachLanguage(t, func(j *job, declaration string) {
		j.start(clicks + declaration + insert)
		for round := range 8 {
			if round == 4 {
				must(j.t, j.restart(clicks+declaration+insert+windowOfClicks))
			}
			j.feed(8, func(click) time.Time { return j.Now() })
			j.elapse(time.Duration(1+j.random.IntN(4)) * 300 * time.Millisecond)
		}
		j.elapse(time.Second)
		j.expect(visitsOf(j.input, func(c click) time.Time { return c.Due }, false))
	})
}

func TestOrderByWithoutOnTimeSortsForTheWallClock(t *testing.T) {
	inEachLanguage(t, func(j *job, declaration string) {
		j.start(clicks + declaration +
			"INSERT INTO results SELECT who, a, b, NULL FROM visits(TABLE clicks PARTITION BY who ORDER BY ts);")
		j.feed(60, eventTime)
		j.finish()
		j.elapse(time.Second)

		sorted := slices.SortedStableFunc(slices.Values(j.input), func(a, b click) int { return a.TS.Compare(b.TS) })
		j.expect(visitsOf(sorted, func(click) time.Time { return origin }, false))
	})
}

func TestAWindowReadsTheRowTimeOfAFunction(t *testing.T) {
	inEachLanguage(t, func(j *job, declaration string) {
		j.start(clicks + declaration + `INSERT INTO results
			SELECT who, SUM(a), SUM(b), TUMBLE_START(rowtime, INTERVAL '1' SECOND)
			FROM visits(TABLE clicks PARTITION BY who, DESCRIPTOR(ts)) GROUP BY who, TUMBLE(rowtime, INTERVAL '1' SECOND);`)
		j.feed(60, eventTime)
		j.finish()

		sorted := slices.SortedStableFunc(slices.Values(j.input), func(a, b click) int { return a.TS.Compare(b.TS) })
		var want []result
		for _, r := range visitsOf(sorted, eventTime, true) {
			r.At, _, _ = strings.Cut(r.At, ".")
			if last := len(want) - 1; last >= 0 && want[last].Who == r.Who && want[last].At == r.At {
				want[last].A, want[last].B = want[last].A+r.A, want[last].B+r.B
			} else {
				want = append(want, r)
			}
		}
		j.expect(want)
	})
}

// echo returns the key and the value of each event as texts.
var echo = weir.WithFunc("echo", func(c *weir.Context[int, map[string]string], e weir.Event[json.RawMessage]) error {
	c.Emit(map[string]string{"key": e.Key, "value": strings.ReplaceAll(string(*e.Value), `"`, "'")})
	return nil
})

func (j *job) appendRecord(topic, key, value string) {
	r := record.Record{Value: []byte(value), Timestamp: j.Now().UnixMilli()}
	if key != "" {
		r.Key = []byte(key)
	}
	_, err := j.Append(topic, r)
	must(j.t, err)
}

func TestAFunctionGetsTheColumnsOfItsRow(t *testing.T) {
	j := started(t, `SET 'pipeline.name' = 'echo';
		CREATE FUNCTION echo(input TABLE) RETURNS TABLE (id STRING, key STRING, value STRING) LANGUAGE GO;
		CREATE TABLE t (id INT, value DECIMAL(6,2), day DATE, at TIMESTAMP_LTZ(3), bits BYTES, tags ARRAY<DATE>)
		  WITH ('key.format' = 'json', 'key.fields' = 'id', 'value.fields-include' = 'EXCEPT_KEY', `+onKafka+`'t');
		CREATE TABLE o WITH (`+onKafka+`'o') AS SELECT * FROM echo(TABLE t PARTITION BY (day, id));`, echo)
	j.appendRecord("t", `{"id":7}`,
		`{"value":1.5,"day":"2030-01-02","at":"2030-01-02 03:04:05Z","bits":"AQI=","tags":["2030-01-03"],"other":1}`)
	_, err := j.Append("t", record.Record{Key: []byte(`{"id":7}`)})
	must(t, err)
	j.finish()
	j.expectValues("o", `{"day":"2030-01-02","id":7,"id0":null,"key":"[21916,7]","value":"{'id':7,'value':1.50,`+
		`'day':'2030-01-02','at':'2030-01-02T03:04:05Z','bits':'AQI=','tags':['2030-01-03']}"}`)
}

func TestSeveralTablesAndConstantsAreFieldsOfTheEvent(t *testing.T) {
	j := started(t, `SET 'pipeline.name' = 'echo';
		CREATE FUNCTION echo(orders TABLE, wait INT, payments TABLE, day DATE) RETURNS TABLE (key STRING, value STRING)
		  LANGUAGE GO;
		CREATE TABLE o (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH (`+onKafka+`'o');
		CREATE TABLE p (id BIGINT, at TIMESTAMP(3), WATERMARK FOR at AS at) WITH (`+onKafka+`'p');
		CREATE VIEW earlier AS SELECT id, at - INTERVAL '1' MINUTE AS sent FROM p;
		CREATE TABLE r WITH (`+onKafka+`'r') AS SELECT * FROM echo(orders => TABLE o PARTITION BY id,
		  payments => TABLE earlier PARTITION BY id, wait => 2 + 3, on_time => DESCRIPTOR(ts, sent));`, echo)
	j.appendRecord("o", "", `{"id":7,"ts":"2030-01-01 10:00:00"}`)
	j.appendRecord("p", "", `{"id":7,"at":"2030-01-01 10:00:30"}`)
	j.finish()

	const row = `{"id":7,"id0":7,"key":"[7]","value":"{'orders':%s,'wait':5,'payments':%s,'day':null}","rowtime":%q}`
	first := fmt.Sprintf(row, "null", "{'id':7,'sent':'2030-01-01T09:59:30'}", "2030-01-01 09:59:30")
	j.expectValues("r", first, fmt.Sprintf(row, "{'id':7,'ts':'2030-01-01T10:00:00'}", "null", "2030-01-01 10:00:00"))
	if got := string(j.Output("r")[0].Value); got != first {
		t.Errorf("the first row is %s, want the one with the earlier time", got)
	}
}

// counter counts the clicks of a key, and answers in the way that the column n chooses.
var counter = weir.WithFunc("counter", func(c *weir.Context[int, any], e weir.Event[click]) error {
	count, _ := c.State()
	c.SetState(count + 1)
	switch e.Value.N {
	case 1:
		c.Emit(map[string]any{"a": "many"})
	case 2:
		c.Emit(struct{ A int }{1})
	case 3:
		c.Emit(5)
	case 4:
		c.EmitResult(weir.Result[any]{Tombstone: true})
	case 5:
		c.EmitResult(weir.Result[any]{Value: pair{}, Key: "other"})
	case 6:
		return errors.New("no good")
	case 7:
		if c.Tries() == 0 {
			return weir.RetryKey
		}
		fallthrough
	default:
		c.Emit(pair{count + 1, e.Value.N})
	}
	return nil
})

// counting takes the options of counter.
const counting = `CREATE FUNCTION counter(input TABLE) RETURNS TABLE (a INT, b INT) LANGUAGE GO WITH (%s);
INSERT INTO results SELECT who, a, 72 / b, NULL FROM counter(TABLE clicks PARTITION BY who);`

func TestAResultOfAnotherTypeFailsItsEvent(t *testing.T) {
	for n, want := range map[int]string{
		1: "the field a of a result does not fit its type", 2: "has the field A, expected the spelling a",
		3: "a result is no row", 4: "a result is no row", 5: "a result has a key of its own", 6: "no good",
	} {
		j := started(t, clicks+fmt.Sprintf(counting, "'on_error' = 'fail'"), counter)
		j.send(click{N: n, TS: origin, Due: origin})
		err := j.Commit(t.Context())
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "in CREATE FUNCTION") {
			t.Errorf("%d: the error is %v, want %q and the option of the function", n, err, want)
		}

		// The event has left no state behind.
		must(t, j.restart(clicks+fmt.Sprintf(counting, "'on_error' = 'drop'")))
		j.send(click{N: 8, TS: origin, Due: origin})
		j.commit()
		j.expect([]result{{A: 1, B: 9}})
	}
}

func TestThePolicyOfAFunctionCoversNoLaterError(t *testing.T) {
	j := started(t, clicks+fmt.Sprintf(counting, "'on_error' = 'drop'"), counter)
	j.send(click{N: 0, TS: origin, Due: origin})
	if err := j.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), "division by zero") {
		t.Errorf("the error is %v, want that of the SELECT list", err)
	}
}

func TestARetryHoldsOnlyItsKey(t *testing.T) {
	j := started(t, clicks+fmt.Sprintf(counting, "'retry.after' = '1m, 1h'"), counter)
	for _, c := range []click{{Who: 0, N: 7}, {Who: 0, N: 8}, {Who: 3, N: 9}} {
		c.TS, c.Due = origin, origin
		j.send(c)
	}
	j.elapse(time.Second)
	j.expect([]result{{Who: 3, A: 1, B: 8}})
	j.elapse(time.Minute)
	j.expect([]result{{Who: 3, A: 1, B: 8}, {A: 1, B: 10}, {A: 2, B: 9}})
}

func TestTheStateOfAFunctionExpires(t *testing.T) {
	withTTL := strings.Replace(clicks, "'table.exec.state.ttl' = '0'", "'table.exec.state.ttl' = '1 h'", 1)
	for options, want := range map[string]int{"'on_error' = 'fail'": 1, "'ttl' = '0'": 2, "'ttl' = '3 h'": 2} {
		j := started(t, withTTL+fmt.Sprintf(counting, options), counter)
		for range 2 {
			j.send(click{N: 8, TS: j.Now(), Due: origin})
			j.elapse(2 * time.Hour)
		}
		j.expect([]result{{A: 1, B: 9}, {A: want, B: 9}})
	}
}

func TestEditsThatTheStateOfAFunctionDoesNotFitAreRefused(t *testing.T) {
	service := httptest.NewServer(servicetest.Service{Func: visitsInService})
	t.Cleanup(service.Close)
	script := `CREATE FUNCTION visits(input TABLE) RETURNS TABLE (a INT, b INT) WITH ('url' = '` + service.URL + `');
		INSERT INTO results SELECT 1, a, b, NULL FROM visits(TABLE clicks PARTITION BY who, uid => 'v');`
	for edit, want := range map[[2]string]string{
		{"BY who", "BY n"}:                        "key",
		{"uid", "on_time => DESCRIPTOR(ts), uid"}: "wall clock",
		{"visits", "calls"}:                       "calls",
	} {
		j := started(t, clicks+script)
		j.commit()
		err := j.restart(clicks + strings.ReplaceAll(script, edit[0], edit[1]))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, want one with %q", edit[1], err, want)
		}
	}
}

func TestTheStateOfAFunctionOutlastsAFilterBeforeIt(t *testing.T) {
	script := clicks + fmt.Sprintf(counting, "'on_error' = 'fail'")
	filtered := strings.Replace(script, "TABLE clicks PARTITION", "(SELECT who, n FROM clicks WHERE n > 7) PARTITION", 1)
	j := started(t, script, counter)
	for _, edited := range []string{filtered, script, filtered} {
		j.send(click{N: 8, TS: origin, Due: origin})
		j.commit()
		must(t, j.restart(edited))
	}
	j.expect([]result{{A: 1, B: 9}, {A: 2, B: 9}, {A: 3, B: 9}})
}

func TestANestedNameInAnotherCaseFailsItsEvent(t *testing.T) {
	type row struct{ R string }
	parrot := weir.WithFunc("parrot", func(c *weir.Context[int, json.RawMessage], e weir.Event[row]) error {
		c.Emit(json.RawMessage(e.Value.R))
		return nil
	})
	for answer, fits := range map[string]bool{
		`{"one":{"a":1,"z":2},"list":[null,{"a":1}],"named":{"A":{"a":1}}}`: true,

		`{"one":{"A":1}}`: false, `{"list":[{"a":1},{"A":1}]}`: false, `{"named":{"k":{"A":1}}}`: false,
	} {
		j := started(t, `SET 'pipeline.name' = 'parrot'; CREATE FUNCTION parrot(input TABLE)
			  RETURNS TABLE (one ROW<a INT>, list ARRAY<ROW<a INT>>, named MAP<STRING, ROW<a INT>>) LANGUAGE GO;
			CREATE TABLE t (r STRING) WITH (`+onKafka+`'t');
			CREATE TABLE o WITH (`+onKafka+`'o') AS SELECT * FROM parrot(TABLE t);`, parrot)
		j.appendRecord("t", "", fmt.Sprintf(`{"r":%q}`, answer))
		err := j.Commit(t.Context())
		if fits != (err == nil) || !fits && !strings.Contains(err.Error(), "has the field A, expected the spelling a") {
			t.Errorf("%s: the error is %v", answer, err)
		}
	}
}

func TestABacklogDoesNotExpireTheStateBeforeItsTimer(t *testing.T) {
	withTTL := strings.Replace(clicks, "'table.exec.state.ttl' = '0'", "'table.exec.state.ttl' = '1 h'", 1)
	inEachLanguage(t, func(j *job, declaration string) {
		j.start(withTTL + declaration +
			"INSERT INTO results SELECT who, a, b, NULL FROM visits(TABLE clicks PARTITION BY who);")
		for day := range 3 {
			for who := range partitions {
				written := origin.AddDate(0, 0, day-3)
				c := click{Who: who, Seq: len(j.input) + 1, TS: written, Due: origin}
				j.sendAt(c, written)
			}
			j.commit()
		}
		j.elapse(time.Second)
		j.expect(visitsOf(j.input, func(click) time.Time { return origin }, false))
	})
}
