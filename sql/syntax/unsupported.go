package syntax

import "strings"

// unsupported returns the error for a construct that Weir cannot run.
func unsupported(at Pos, what, instead string) *Error {
	return Errorf(at, "%s is not supported; %s", what, instead)
}

// construct is a part of the dialect that Weir cannot run.
type construct struct {
	// starts has the phrases that begin the construct, separated by |.
	starts string
	// name is what the error calls the construct. It is empty if the phrase serves as the name.
	// instead is the advice in the error.
	name, instead string
}

const (
	useTop     = "filter by ROW_NUMBER() OVER (...)"
	useJSON    = "declare the column as STRING and read its parts with JSON_VALUE"
	useProcess = "use a function with state; see docs/sql/stateful-functions.md"
	useOver    = "use GROUP BY, or ROW_NUMBER() OVER (...) with a limit"
)

// The constructs, by the place in which they can begin.
var (
	unsupportedStatements = []construct{
		{"UPDATE|DELETE|MERGE", "", "use INSERT INTO a table with a PRIMARY KEY, or a jdbc table with 'weir.statement'"},
		{"TRUNCATE|INSERT OVERWRITE|UPSERT", "", "use INSERT INTO a table with a PRIMARY KEY"},
		{"ALTER VIEW|ALTER FUNCTION|ALTER DATABASE", "", "edit the CREATE statement, or use DROP and CREATE"},
		{"CREATE UNIQUE INDEX", "", "remove UNIQUE; only the key of a view is unique"},
		{"DROP INDEX|ALTER INDEX", "", "remove or edit the CREATE INDEX statement"},
		{"REFRESH MATERIALIZED VIEW", "", "remove it, because the job keeps the view up to date"},
		{"ANALYZE", "", "remove it, because no plan depends on statistics"},
		{"LOAD MODULE|USE MODULES|CALL", "", "remove it, and declare your own code with CREATE FUNCTION"},
		{"CREATE STREAM|CREATE SOURCE|CREATE SINK|CREATE MATERIALIZED TABLE", "", "use CREATE TABLE and INSERT INTO"},
	}
	unsupportedInputs = []construct{
		{"LATERAL", "this use of LATERAL", "join a subquery, TABLE(f(...)) or UNNEST(...) to an earlier table"},
	}
	unsupportedAfterInput = []construct{
		{"SEMI JOIN|ANTI JOIN|LEFT SEMI|LEFT ANTI", "", "use EXISTS or NOT EXISTS"},
		{"ASOF JOIN|ASOF LEFT", "ASOF JOIN", "use FOR SYSTEM_TIME AS OF"},
		{"OUTER JOIN", "", "write LEFT, RIGHT or FULL before it"},
		{"TABLESAMPLE", "", "use WHERE hashBucket(id, 100) < 10"},
		{"/*+", "a hint on a table", "put its options into CREATE TABLE"},
	}
	unsupportedGroups = []construct{
		{"ALL", "GROUP BY ALL", "list the columns"},
	}
	unsupportedClauses = []construct{
		{"EMIT CHANGES", "", "remove it, because every query emits its changes"},
	}
	unsupportedOperands = []construct{
		{"SELECT", "a subquery without parentheses of its own", "write (SELECT ...)"},
	}
	unsupportedOperators = []construct{
		{"->", "", "use ->> or JSON_QUERY"},
		{"==", "", "write ="},
		{"&&", "", "write AND"},
		{"AT TIME ZONE", "", "use CONVERT_TZ"},
	}
	unsupportedAfterCall = []construct{
		{"WITHIN GROUP", "", "write PERCENTILE(x, 0.95) for PERCENTILE_CONT; otherwise " + useOver},
		{"IGNORE NULLS|RESPECT NULLS", "", useOver},
	}
	unsupportedInCall = []construct{
		{"ORDER BY", "ORDER BY in a call", useTop},
		{"=>", "a lambda or a named argument", "pass arguments by position; for the elements of an array, " +
			"write a subquery such as ARRAY(SELECT x * 2 FROM UNNEST(xs) AS u(x) WHERE x > 0)"},
		{"RETURNING|DEFAULT|NULL ON|ERROR ON", "", "use CAST and COALESCE around the call"},
	}
	unsupportedTypes = []construct{
		{"MULTISET", "", useJSON},
		{"RAW", "", "use BYTES, STRING or BIGINT"},
		{"WITH TIME ZONE", "", "use TIMESTAMP_LTZ"},
	}
)

// refuse fails if one of the constructs comes next.
func (p *parser) refuse(constructs []construct) {
	for _, c := range constructs {
		for phrase := range strings.SplitSeq(c.starts, "|") {
			if !p.is(phrase) {
				continue
			}
			if c.name == "" {
				c.name = strings.TrimRight(phrase, " ([")
			}
			p.unsupported(c.name, c.instead)
		}
	}
}

func (p *parser) unsupported(what, instead string) {
	if p.err == nil {
		p.err = unsupported(p.pos(), what, instead)
	}
}
