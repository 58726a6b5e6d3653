//go:build integration

package icesink

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

var line = &schema.Type{Kind: schema.Record, Fields: []schema.Field{
	{Name: "tags", Type: &schema.Type{Kind: schema.List, Element: long}}, {Name: "note", Type: text},
}}

// samples has a column of each type, with values that are separated by |.
var samples = []struct {
	name   string
	of     schema.Type
	values string
}{
	{"flag", schema.Type{Kind: schema.Bool}, `true|false`},
	{"small", schema.Type{Kind: schema.Int, Precision: iceberg.Bits32}, `-1|0|2147483647|-2000000000`},
	{"single", schema.Type{Kind: schema.Float, Precision: iceberg.Bits32}, `0.1|-3e30|7`},
	{"double", schema.Type{Kind: schema.Float}, `"NaN"|-0.5|1e300`},
	{"cents", schema.Type{Kind: schema.Decimal, Precision: 9, Scale: 2}, `"-1.28"|"1.28"|"9999999.99"`},
	{"money", schema.Type{Kind: schema.Decimal, Precision: 18, Scale: 2}, `"-0.01"|"12345678901.00"`},
	{
		"wide", schema.Type{Kind: schema.Decimal, Precision: 25, Scale: 3},
		`"-123456789012345678901.345"|"0.128"|"-0.001"`,
	},
	{"name", *text, `""|"süd/ost"|"😀😀😀 and more than sixteen characters"`},
	{"raw", schema.Type{Kind: schema.Bytes}, `""|"AP8="|"////////////////////////////"`},
	{
		"uuid", schema.Type{Kind: schema.UUID},
		`"f79c3e09-677c-4bbd-a479-3f349cb785e7"|"123e4567-e89b-12d3-a456-426614174000"`,
	},
	{"date", schema.Type{Kind: schema.Date}, `"1969-12-31"|"2026-01-31"`},
	{"clock", schema.Type{Kind: schema.Time, Scale: 6}, `"00:00:00"|"23:59:59.999999"`},
	{"local", schema.Type{Kind: schema.LocalTimestamp, Scale: 3}, `"1969-12-31 23:59:59.999"|"2026-01-31T08:00:00"`},
	{
		"instant", schema.Type{Kind: schema.Timestamp, Scale: 6},
		`"1900-01-01T00:00:00.000001Z"|"2026-01-01T00:30:00+01:00"`,
	},
	{"lines", schema.Type{Kind: schema.List, Element: line}, `[]|[null,{"tags":[1,null],"note":"x"},{"tags":[]},{}]`},
	{"by name", schema.Type{Kind: schema.Map, Element: line}, `{}|{"":null,"k":{"tags":[2,3]}}`},
}

func TestPyIcebergAgrees(t *testing.T) {
	for name, c := range map[string]struct{ partitions, version, mode string }{
		"appends":       {partitions: "flag identity,single identity,raw identity", version: "2"},
		"positions":     {"local day,instant hour,date month,wide bucket[2]", "2", "merge-on-read"},
		"vectors":       {"name truncate[2],cents truncate[50],instant year", "3", "merge-on-read"},
		"copy on write": {"uuid bucket[4],wide identity,local identity", "2", "copy-on-write"},
		"other fields":  {partitions: "clock identity,small truncate[10],name bucket[3],date identity", version: "3"},
		"decimals":      {"cents identity,money truncate[7],wide identity,raw identity", "2", "merge-on-read"},
		"one partition": {version: "2", mode: "merge-on-read"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLake(t)
			l.target.Properties = map[string]string{"format-version": c.version}
			if c.mode != "" {
				l.target.Key, l.target.Properties["write.merge.mode"] = []string{"id"}, c.mode
			}
			for field := range strings.SplitSeq(c.partitions, ",") {
				if column, transform, ok := strings.Cut(field, " "); ok {
					l.target.PartitionBy = append(l.target.PartitionBy, iceberg.Partition{Column: column, Transform: transform})
				}
			}
			l.fillAndJudge()
		})
	}
}

// fillAndJudge judges once after an edit has added a nested column, and again after the files of
// both schemas were merged.
func (l *lake) fillAndJudge() {
	l.target.Fields = l.target.Fields[:1]
	for _, s := range samples {
		l.target.Fields = append(l.target.Fields, schema.Field{Name: s.name, Type: &s.of})
	}
	dice, rows := rand.New(rand.NewPCG(1, 2)), map[int]string{}
	send := func(more string) {
		for range 40 {
			id := len(rows)
			if l.target.Key != nil {
				id = dice.IntN(60)
			}
			rows[id] = fmt.Sprintf(`{"id":%d`, id)
			for _, s := range samples {
				values := strings.Split(s.values+"|null", "|")
				value := strings.ReplaceAll(values[dice.IntN(len(values))], `"note"`, more+`"note"`)
				rows[id] += fmt.Sprintf(",%q:%s", s.name, value)
			}
			rows[id] += "}"
			if l.target.Key != nil && dice.IntN(6) == 0 {
				delete(rows, id)
			}
			l.send(id%2, fmt.Sprint(id), rows[id])
		}
		l.must(l.start().deliver())
	}
	send("")
	send("")

	longer := &schema.Type{Kind: schema.Record, Fields: append([]schema.Field{{Name: "n", Type: long}}, line.Fields...)}
	l.target.Fields[len(samples)-1].Type = &schema.Type{Kind: schema.List, Element: longer}
	send(`"n":5,`)
	l.judge(rows)

	l.ahead += 2 * time.Hour
	l.must(l.start().deliver())
	if operation := l.head().Summary["operation"]; operation != "replace" || strings.Contains(l.log.String(), "WARN") {
		l.Fatalf("the last operation is %s:\n%s", operation, &l.log)
	}
	l.judge(rows)
}

func (l *lake) judge(rows map[int]string) {
	l.Helper()
	server := httptest.NewServer(l.catalog)
	defer server.Close()
	python := testrun.File("internal/remote/iceberg/icebergtest/pyiceberg.sh")
	cmd := exec.CommandContext(l.Context(), python, "-X", "utf8", "testdata/judge.py", server.URL)
	cmd.Stdin = strings.NewReader(strings.Join(slices.Collect(maps.Values(rows)), "\n"))
	if out, err := cmd.CombinedOutput(); err != nil {
		l.Fatalf("%v\n%s", err, out)
	}
}
