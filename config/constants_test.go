package config

import (
	"fmt"
	"strings"
	"testing"
)

const constantsScript = `SET 'pipeline.name' = 'j'; SET 'table.exec.state.ttl' = '0';
SET 'table.local-time-zone' = 'Asia/Tokyo';
CREATE TABLE t (n INT, s STRING, ts TIMESTAMP(3), seen TIMESTAMP_LTZ(3))
  WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');
CREATE MATERIALIZED VIEW v (PRIMARY KEY (n)) WITH ('topic' = 'v') AS SELECT n, %s`

const constantsFile = `version: 1
job: j
sources: {t: {topic: t, format: json, fields: {n: int, s: string, at: timestamp}}}
operators: {kept: {from: t, filter: '%s'}}
sinks: {out: {from: kept, topic: out}}`

// mistyped is no number, time, zone, path or pattern.
const mistyped = "((hunter2%Q"

func loadQuery(query string) error {
	_, err := Parse("job.sql", fmt.Appendf(nil, constantsScript, query), nil)
	return err
}

func loadCondition(condition string) error { return loadQuery("s FROM t WHERE " + condition) }

func loadFilter(filter string) error {
	_, err := Parse("job.yaml", fmt.Appendf(nil, constantsFile, filter), nil)
	return err
}

// requireOnlyValid checks that a text loads with the valid value of LEAST, and not with another.
func requireOnlyValid(t *testing.T, load func(string) error, text, valid string) {
	t.Helper()
	t.Setenv("LEAST", valid)
	if err := load(text); err != nil {
		t.Errorf("%s with %q: %v", text, valid, err)
	}

	t.Setenv("LEAST", mistyped)
	err := load(text)
	if got := fmt.Sprint(err); !strings.Contains(got, "variable LEAST") || strings.Contains(got, "hunter2") {
		t.Errorf("%s: got %v, want an error with the variable and without its value", text, err)
	}
}

func TestAMistypedVariableInAQueryIsRefused(t *testing.T) {
	const time = "2026-01-31 00:00:00"
	for condition, valid := range map[string]string{
		"n > CAST(env('LEAST', '1') AS INT)":                         "7",
		"n > CAST(TRIM(env('LEAST')) AS INT) * 2":                    "7",
		"n > env('LEAST')":                                           "7",
		"n IN (1, env('LEAST'))":                                     "7",
		"n BETWEEN env('LEAST') AND 9":                               "7",
		"s = 'a' AND n > env('LEAST')":                               "7",
		"s = 'a' OR n > env('LEAST')":                                "7",
		"CASE WHEN s = 'a' THEN CAST(env('LEAST') AS INT) END > n":   "7",
		"env('LEAST') = '' OR n > env('LEAST')":                      "",
		"ts > env('LEAST')":                                          time,
		"seen > env('LEAST')":                                        time,
		"ts > TO_TIMESTAMP(env('LEAST'))":                            time,
		"seen > TO_TIMESTAMP_LTZ(env('LEAST'))":                      time,
		"ts > TO_DATE(env('LEAST'), 'dd.MM.yyyy')":                   "31.01.2026",
		"n > UNIX_TIMESTAMP(env('LEAST'))":                           time,
		"s > CONVERT_TZ(env('LEAST'), 'UTC', 'UTC')":                 time,
		"CONVERT_TZ(s, 'UTC', env('LEAST')) > ''":                    "UTC",
		"TO_TIMESTAMP(s, env('LEAST')) > ts":                         "yyyy-MM-dd",
		"REGEXP(s, env('LEAST'))":                                    "a+",
		"REGEXP(s, '^' || env('LEAST'))":                             "a+",
		"REGEXP_COUNT(s, '^' || env('LEAST')) > 0":                   "a+",
		"JSON_VALUE(s, env('LEAST')) = 'a'":                          "$.a",
		"s = CAST(PARSE_JSON(env('LEAST')) AS STRING)":               `"a"`,
		"n IN (SELECT n FROM t WHERE n > CAST(env('LEAST') AS INT))": "7",
	} {
		requireOnlyValid(t, loadCondition, condition, valid)
	}

	for query, valid := range map[string]string{
		"TO_DATE(env('LEAST')) AS d FROM t":                                         "2026-01-31",
		"SUM(n * CAST(env('LEAST') AS INT)) AS s FROM t GROUP BY n":                 "7",
		"COUNT(*) AS c FROM t GROUP BY n HAVING COUNT(*) > env('LEAST')":            "7",
		"COUNT(*) FILTER (WHERE ts > TO_DATE(env('LEAST'))) AS c FROM t GROUP BY n": "2026-01-31",
	} {
		requireOnlyValid(t, loadQuery, query, valid)
	}
}

func TestAMistypedVariableInAPipelineFileIsRefused(t *testing.T) {
	for filter, valid := range map[string]string{
		`n > int("${LEAST}")`:                          "7",
		`n > float("${LEAST}.5")`:                      "7",
		`s == "a" || n > decimal("${LEAST}")`:          "7",
		`"${LEAST}" == "" || n > int("${LEAST}")`:      "",
		`n > ("${LEAST}" == "" ? 0 : int("${LEAST}"))`: "",
		`n > toMillis("${LEAST}")`:                     "2026-01-31",
		`n > parseTime("${LEAST}", "%Y")`:              "2026",
		`date(s) > date("${LEAST}")`:                   "2026-01-31",
		`n > duration("${LEAST}").Seconds()`:           "1h",
		`at > "${LEAST}"`:                              "2026-01-31",
		`s matches "${LEAST}"`:                         "a+",
		`regexExtract(s, "^" + "${LEAST}") != nil`:     "a+",
		`sql("n > CAST(''${LEAST}'' AS INT)")`:         "7",
	} {
		requireOnlyValid(t, loadFilter, filter, valid)
	}
}

func TestALiteralThatCannotBeConvertedIsRefused(t *testing.T) {
	for _, condition := range []string{
		"n > '1,000'", "s = 'a' AND n > CAST('' AS INT)", "ts > '31.01.2026'", "ts > TO_TIMESTAMP('31.01.2026')",
	} {
		if err := loadCondition(condition); !strings.Contains(fmt.Sprint(err), "constant") {
			t.Errorf("%s: got %v", condition, err)
		}
	}
	if err := loadFilter(`n > int("1,000")`); !strings.Contains(fmt.Sprint(err), "constant") {
		t.Errorf("got %v", err)
	}
}

func TestAConstantThatNeedNotBeValidIsAccepted(t *testing.T) {
	t.Setenv("LEAST", "")
	for _, query := range []string{
		"s FROM t WHERE n > COALESCE(TRY_CAST(env('LEAST') AS INT), 0)",
		"s FROM t WHERE n > TRY_CAST(env('LEAST') AS INT)",
		"s FROM t WHERE n > CAST(NULLIF(env('LEAST'), '') AS INT)",
		"s FROM t WHERE ts > COALESCE(TO_TIMESTAMP(env('LEAST')), TIMESTAMP '2026-01-31 00:00:00')",
		"s FROM t WHERE TO_TIMESTAMP(env('LEAST')) IS NULL OR ts > TO_TIMESTAMP(env('LEAST'))",
		"s FROM t WHERE s = 'a' AND env('LEAST') <> '' AND n > env('LEAST')",
		"CASE WHEN env('LEAST') = '' THEN n ELSE n - CAST(env('LEAST') AS INT) END AS d FROM t",
		"CASE env('LEAST') WHEN '' THEN n ELSE CAST(env('LEAST') AS INT) END AS d FROM t",
		"COALESCE(1, n, CAST(env('LEAST') AS INT)) AS d FROM t",
		"n - CAST(env('LEAST') AS INT) AS d FROM t WHERE env('LEAST') <> ''",
		"CASE WHEN n < 0 THEN CAST('negative' AS INT) ELSE n END AS d FROM t",
		"TO_DATE('never') AS d FROM t",
	} {
		if err := loadQuery(query); err != nil {
			t.Errorf("%s: %v", query, err)
		}
	}
	for _, filter := range []string{
		`"${LEAST}" != "" && n > int("${LEAST}")`, `n >= 0 || int("negative") > 0`, `now() > date("2026-01-31")`,
		`let x = "7"; n > int(x)`, `all(["1"], int(#) < n)`,
	} {
		if err := loadFilter(filter); err != nil {
			t.Errorf("%s: %v", filter, err)
		}
	}
}

func TestALiteralMustNotNameAVariableThatIsSet(t *testing.T) {
	t.Setenv("REGION", "eu")
	if err := loadCondition("s = '${REGION}'"); !strings.Contains(fmt.Sprint(err), "write env('REGION')") {
		t.Errorf("got %v", err)
	}
	for _, condition := range []string{
		"s = env('REGION')", "s = '$' || '{REGION}'", "s = '${no_such_variable}'", "s = REPLACE(s, '${REGION}', 'eu')",
	} {
		if err := loadCondition(condition); err != nil {
			t.Errorf("%s: %v", condition, err)
		}
	}
}
