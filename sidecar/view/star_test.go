package view

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

// joinsView shows a job with two joins. Item 3 has no result of the second, and item 4 none at all.
func joinsView(t *testing.T, asStar bool) *View {
	t.Helper()
	script := "SET 'pipeline.name' = 'job';\n" +
		sqlTable("items", "id INT PRIMARY KEY NOT ENFORCED, shop INT, maker INT", asUpsert) +
		sqlTable("shops", "id INT PRIMARY KEY NOT ENFORCED, n INT", asUpsert) +
		sqlTable("wide", "id INT PRIMARY KEY NOT ENFORCED, n INT", asUpsert) +
		"CREATE VIEW sold AS SELECT i.id, i.maker, s.n FROM items i JOIN shops s ON s.id = i.shop;\n" +
		"INSERT INTO wide SELECT i.id, i.n + m.n FROM sold i JOIN shops m ON m.id = i.maker;"
	c, err := config.Parse("job.sql", []byte(script), nil)
	if err != nil {
		t.Fatal(err)
	}
	// A new star would end at the first inner join, but a stored one need not.
	for _, s := range c.Graph.Shortcuts {
		if s.Star != nil {
			s.Off = s.IsPart
		}
	}
	job, err := offline.Start(offline.Options{Graph: c.Graph, FirstForms: !asStar})
	if err != nil || slices.Contains(job.Shortcuts(), "wide-join-m star") != asStar {
		t.Fatal("the job has the wrong form: ", err)
	}

	for _, row := range []struct{ topic, id, members string }{
		{"shops", "7", `"n":70`}, {"shops", "8", `"n":80`}, {"items", "1", `"shop":7,"maker":8`},
		{"items", "2", `"shop":8,"maker":8`}, {"items", "3", `"shop":7,"maker":9`}, {"items", "4", `"shop":9,"maker":7`},
	} {
		key, value := fmt.Appendf(nil, `{"id":%s}`, row.id), fmt.Appendf(nil, `{"id":%s,%s}`, row.id, row.members)
		if _, err := job.Append(row.topic, record.Record{Key: key, Value: value}); err != nil {
			t.Fatal(err)
		}
	}

	v, _ := viewOf(t, job)
	if err := v.describe([]byte(job.Plan().Blueprint().Text())); err != nil {
		t.Fatal(err)
	}
	return v
}

// shownOf returns what lookups and a dump show of a step or a view.
func shownOf(t *testing.T, v *View, name string) (lines []string) {
	t.Helper()
	for key := range 6 {
		row, err := v.Get(t.Context(), name, fmt.Sprint(key))
		if err != nil {
			lines = append(lines, err.Error())
		} else {
			lines = append(lines, string(row.AppendJSON(nil)))
		}
	}
	if v.hasState(name) {
		err := v.Dump(t.Context(), name, "", func(row *Row) error {
			lines = append(lines, "dump: "+string(row.AppendJSON(nil)))
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(lines)
	return lines
}

func TestAStarShowsTheResultsOfEachJoin(t *testing.T) {
	star, chain := joinsView(t, true), joinsView(t, false)
	for _, name := range []string{
		"sold", "sold-join-s.merge", "sold-join-s.rows", "wide-join-m.merge", "wide-join-m.rows",
	} {
		got, want := shownOf(t, star, name), shownOf(t, chain, name)
		if !slices.Equal(got, want) || !strings.Contains(want[len(want)-1], `"value"`) {
			t.Errorf("%s shows\n%s\nwant\n%s", name, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}
