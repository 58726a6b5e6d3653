package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// ttlView is a relation with the columns k and n, and its reference.
type ttlView struct {
	name    string
	history func(ttlInput) ttlHistory
	// stream is false for changing rows. unique is true if k is their key.
	stream, unique bool
	// grows is true if each record of a stream adds a row.
	grows bool
	// table is set while the view has the time columns of that table.
	table *ttlTable
}

// ttlScript is a random script whose only setting is a TTL. It writes the topic result.
type ttlScript struct {
	composer
	// ttl is in milliseconds.
	ttl int
	// hints allows other TTLs. watermarks is the chance, in halves, that a table has a WATERMARK.
	hints      bool
	watermarks int
	tables     []*ttlTable
	views      []ttlView
	result     ttlView
	// sideOrders has ttlOutput.rightFirst of each join.
	sideOrders []*bool
	ties       ttlTies
	// loading is that of all tables. The reference of a regular join or a first row takes no mix of
	// live and loaded records.
	loading ttlLoading
}

func emptyTTLScript(random *rand.Rand, ttl int) *ttlScript {
	s := &ttlScript{composer: composer{Rand: random}, ttl: ttl}
	s.write(fmt.Sprintf("SET 'table.exec.state.ttl' = '%d s';\n", ttl/1000))
	return s
}

func newTTLScript(random *rand.Rand, watermarks int) *ttlScript {
	s := emptyTTLScript(random, oneAmong(random, 60_000, 3_600_000))
	s.hints, s.watermarks = random.IntN(3) == 0, watermarks

	view := s.source()
	for range oneAmong(random, 1, 1, 2, 2, 3) {
		view = s.disguised(s.step(view))
	}
	s.result = s.insert("result", view)
	if random.IntN(4) == 0 {
		loading := s.loading
		s.unrelatedQuery()
		s.loading = loading
	}
	return s
}

// newLoadedScript returns a script whose records have all reached Kafka together. No two of them are a
// TTL apart by both times, so groups, joins and first rows keep them all.
func newLoadedScript(random *rand.Rand) *ttlScript {
	s := emptyTTLScript(random, 3_600_000)
	s.watermarks, s.loading = 2, alwaysLoaded
	view := s.source()
	for range 1 + random.IntN(3) {
		view = s.step(view)
	}
	s.result = s.insert("result", view)
	return s
}

// answers returns the sorted rows of the result. The order of time does not tell which side of a join
// first gets a record that reaches both. There is an answer for each such choice, and for each ttlTies.
func (s *ttlScript) answers(input ttlInput) (all [][]string) {
	for choice := range 3 << len(s.sideOrders) {
		s.ties = []ttlTies{{}, {eager: true}, {eager: true, reversed: true}}[choice>>len(s.sideOrders)]
		for i, rightFirst := range s.sideOrders {
			*rightFirst = choice>>i&1 == 1
		}
		all = append(all, s.result.history(input).sinkRows())
	}
	return all
}

// ttls returns all TTLs that the script may have.
func (s *ttlScript) ttls() []int {
	if s.hints {
		return []int{s.ttl, s.ttl / 2, s.ttl * 2}
	}
	return []int{s.ttl}
}

// hint chooses a TTL for each of the inputs. It names even that of the script if an input could
// otherwise inherit the TTL of an earlier hint.
func (s *ttlScript) hint(inherits bool, inputs ...string) (hint string, ttls []int) {
	var parts []string
	for _, name := range inputs {
		ttl := oneAmong(s.Rand, s.ttls()...)
		ttls = append(ttls, ttl)
		parts = append(parts, onlyIf(ttl != s.ttl || inherits && s.hints, fmt.Sprintf("'%s' = '%d s'", name, ttl/1000))...)
	}
	if parts == nil {
		return "", ttls
	}
	return "/*+ STATE_TTL(" + strings.Join(parts, ", ") + ") */ ", ttls
}

// add declares a view, and returns it with its name.
func (s *ttlScript) add(view ttlView, format string, args ...any) ttlView {
	view.name = s.declare(fmt.Sprintf(format, args...))
	s.views = append(s.views, view)
	return view
}

// read returns an input table, and declares it at its first use.
func (s *ttlScript) read(name string) ttlView {
	i := slices.IndexFunc(s.tables, func(t *ttlTable) bool { return t.name == name })
	if i < 0 {
		i = len(s.tables)
		s.tables = append(s.tables, newTTLTable(s.Rand, name, s.IntN(2) < s.watermarks))
		s.write(s.tables[i].declaration())
	}

	table := s.tables[i]
	view := ttlView{name: name, history: table.history, stream: !table.keyed, grows: !table.keyed, unique: table.keyed}
	if view.stream {
		view.table = table
	}
	return view
}

func (s *ttlScript) source() ttlView {
	return s.disguised(s.read(oneAmong(s.Rand, "orders", "payments", "refunds")))
}

// disguised sometimes adds a view that changes nothing.
func (s *ttlScript) disguised(in ttlView) ttlView {
	if s.IntN(4) > 0 {
		return in
	}
	return s.add(in, "SELECT * FROM %s%s", in.name, oneAmong(s.Rand, "", " WHERE n >= 0", " WHERE k >= 0"))
}

func (s *ttlScript) step(in ttlView) ttlView {
	switch s.IntN(10) {
	case 0:
		return s.summary(s.coarser(in))
	case 1:
		return s.summary(s.filtered(in))
	case 2:
		return s.summary(s.union(in, s.operand()))
	case 3, 4:
		return s.join(in, s.operand())
	case 5:
		return s.join(s.operand(), in)
	}
	return s.summary(in)
}

// operand returns the other input of a join or a union.
func (s *ttlScript) operand() ttlView {
	switch s.IntN(5) {
	case 0:
		return s.read(keyedTTLTable)
	case 1, 2:
		return s.summary(s.source())
	}
	return s.source()
}

// coarser merges pairs of keys, so that the next step needs another exchange.
func (s *ttlScript) coarser(in ttlView) ttlView {
	out := ttlView{stream: in.stream, grows: in.grows, history: func(input ttlInput) ttlHistory {
		return in.history(input).selected(func(k, n int) (int, int, bool) { return k / 2, n, true })
	}}
	return s.add(out, "SELECT k / 2 AS k, n FROM %s", in.name)
}

func (s *ttlScript) filtered(in ttlView) ttlView {
	out := in
	out.history = func(input ttlInput) ttlHistory {
		return in.history(input).selected(func(k, n int) (int, int, bool) { return k, n, n%4 > 0 })
	}
	return s.add(out, "SELECT * FROM %s WHERE MOD(n, 4) > 0", in.name)
}

// ttlSummaries has the sum again, with a condition that changes its plan but none of its rows.
var ttlSummaries = slices.Concat(
	[]keySummary{sumByKey, {sql: sumByKey.sql + " HAVING SUM(n) >= 0", of: sumByKey.of, unique: true}},
	commonSummaries[1:], []keySummary{distinctCountByKey, distinctRows})

func (s *ttlScript) summary(in ttlView) ttlView {
	if in.table == nil || s.IntN(3) > 0 {
		return s.group(in, oneAmong(s.Rand, ttlSummaries...))
	}

	// PROCTIME() asks for the order of arrival, which is that of time only within an ordered partition.
	order := "ts"
	if !in.table.watermark && in.table.partitionedByKey() {
		order = "pt"
	}
	switch {
	case s.IntN(3) == 0:
		return s.group(in, latestByKey(order))
	case order == "ts" && !in.table.watermark: // a top-N by an ordinary column
		return s.group(in, keySummary{sql: firstRowsBy(order, 1), of: firstOfValues, unique: true})
	}

	query, ttl := s.over(in, firstRowsBy(order, 1))
	s.loading = max(s.loading, alwaysLive)
	if s.loading == alwaysLoaded {
		ttl = noTTL
	}
	history := func(input ttlInput) ttlHistory { return in.history(input).firstRows(ttl) }
	return s.add(ttlView{stream: true, grows: true, history: history}, "%s", query)
}

// over gives a query its input and its TTL.
func (s *ttlScript) over(in ttlView, sql string) (query string, ttl int) {
	hint, ttls := s.hint(false, in.name)
	return strings.NewReplacer("SELECT ", "SELECT "+hint, "$", in.name).Replace(sql), ttls[0]
}

func (s *ttlScript) group(in ttlView, summary keySummary) ttlView {
	query, ttl := s.over(in, summary.sql)
	by := ttlGrouping{ttl: ttl, ties: &s.ties, ofStream: in.stream, byValue: summary.byValue, of: summary.of}
	history := func(input ttlInput) ttlHistory { return in.history(input).grouped(by, input.lags()) }
	if summary.countsValues && in.stream {
		by.of = sumByKey.of
		history = func(input ttlInput) ttlHistory {
			return in.history(input).newValues(ttl, input.lags()).grouped(by, input.lags())
		}
	}
	return s.add(ttlView{unique: summary.unique, history: history}, "%s", query)
}

func (s *ttlScript) union(a, b ttlView) ttlView {
	if s.watermarks == 1 { // a table without a WATERMARK cannot be loaded with the others
		s.loading = alwaysLive
	}
	stream := a.stream && b.stream
	part := func(view ttlView, input ttlInput) ttlHistory {
		if view.stream && !stream {
			return view.history(input).finalAfter(s.ttl)
		}
		return view.history(input)
	}
	history := func(input ttlInput) ttlHistory { return part(a, input).unionAll(part(b, input)) }
	return s.add(ttlView{stream: stream, grows: a.grows || b.grows, history: history},
		"SELECT k, n FROM %s UNION ALL SELECT k, n FROM %s", a.name, b.name)
}

func (s *ttlScript) join(a, b ttlView) ttlView {
	const query = "SELECT %s%s AS k, COALESCE(a.n, 0) + 3 * COALESCE(b.n, 0) AS n FROM %s a %s JOIN %s b ON a.k = b.k"
	kind := oneAmong(s.Rand, "INNER", "INNER", "INNER", "LEFT", "LEFT", "RIGHT", "FULL")
	key := map[string]string{"INNER": "a.k", "LEFT": "a.k", "RIGHT": "b.k", "FULL": "COALESCE(a.k, b.k)"}[kind]
	keepsLeft, keepsRight := kind == "LEFT" || kind == "FULL", kind == "RIGHT" || kind == "FULL"

	rightFirst := new(bool)
	s.sideOrders = append(s.sideOrders, rightFirst)

	byKey := func(rows, table ttlView, value func(n, match int) int) ttlView {
		history := func(input ttlInput) ttlHistory {
			return rows.history(input).joinedByKey(table.history(input), kind != "INNER", *rightFirst, value)
		}
		return s.add(ttlView{unique: rows.unique, history: history}, query, "", key, a.name, kind, b.name)
	}
	switch {
	case !a.grows && b.unique && !keepsRight:
		return byKey(a, b, joinedValue)
	case !b.grows && a.unique && !keepsLeft:
		return byKey(b, a, func(n, match int) int { return joinedValue(match, n) })
	}

	hint, ttls := s.hint(!a.stream || !b.stream, "a", "b")
	s.loading = max(s.loading, alwaysLive)
	if s.loading == alwaysLoaded {
		ttls = []int{noTTL, noTTL}
	}
	sides := [2]ttlJoinSide{
		{ttl: ttls[0], stream: a.stream, outer: keepsLeft}, {ttl: ttls[1], stream: b.stream, outer: keepsRight},
	}
	history := func(input ttlInput) ttlHistory { return a.history(input).joined(b.history(input), sides, *rightFirst) }
	out := ttlView{stream: joinsToStream(sides), grows: a.grows || b.grows, history: history}
	return s.add(out, query, hint, key, a.name, kind, b.name)
}

// insert writes a view to a topic, and returns what it wrote. A sink with a key shows only the last
// life of that key, so changing rows often pass through totals that never expire.
func (s *ttlScript) insert(topic string, view ttlView) ttlView {
	if !view.stream && (!view.unique || s.IntN(2) == 0) {
		view = s.totals(view)
	}

	s.write(jsonTopicTable(topic, "k INT, n BIGINT", !view.stream))
	s.write(fmt.Sprintf("INSERT INTO %s SELECT k, n FROM %s;\n", topic, view.name))
	return view
}

func (s *ttlScript) totals(in ttlView) ttlView {
	by := ttlGrouping{
		ttl: noTTL, ties: new(ttlTies), of: func(v []int) []int { return []int{1_000_000*len(v) + sumOfValues(v)} },
	}
	history := func(input ttlInput) ttlHistory { return in.history(input).grouped(by, nil) }
	return s.add(ttlView{unique: true, history: history},
		"SELECT /*+ STATE_TTL('%s' = '%s') */ k, 1000000 * COUNT(*) + SUM(n) AS n FROM %[1]s GROUP BY k",
		in.name, oneAmong(s.Rand, "0", "365 d"))
}

// unrelatedQuery adds a query that may share tables and views with the result.
func (s *ttlScript) unrelatedQuery() {
	if s.IntN(3) == 0 {
		s.insert("other", s.step(oneAmong(s.Rand, s.views...)))
		return
	}

	in := s.source()
	if in.table.watermark && s.IntN(2) == 0 {
		s.insert("other", s.add(ttlView{stream: true}, "SELECT k, SUM(n) AS n "+
			"FROM TUMBLE(%s, ts, INTERVAL '1' MINUTE) GROUP BY k, window_start, window_end", in.table.name))
		return
	}
	s.insert("other", s.step(in))
}

// jsonTopicTable declares a table in the topic of its name. The key of a keyed table is k.
func jsonTopicTable(name, columns string, keyed bool) string {
	options := "'connector' = 'kafka', 'format' = 'json'"
	if keyed {
		columns += ", PRIMARY KEY (k) NOT ENFORCED"
		options = "'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json'"
	}
	return fmt.Sprintf("CREATE TABLE %s (%s)\n  WITH ('topic' = '%[1]s', %[3]s);\n", name, columns, options)
}
