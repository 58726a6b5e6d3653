package icesink

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	ice "github.com/apache/iceberg-go"
	"github.com/twmb/avro/ocf"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/icebergtest"
	"github.com/weirstream/weir/internal/remote/iceberg/table"
)

// addColumns adds columns, which are given in JSON, as another program would.
func (l *lake) addColumns(columns string) {
	t := l.catalog.Table
	var added []any
	l.must(json.Unmarshal([]byte("["+columns+"]"), &added))
	fields := slices.Concat(t.Schemas[len(t.Schemas)-1]["fields"].([]any), added)
	t.SchemaID, t.LastColumn = len(t.Schemas), 99
	t.Schemas = append(t.Schemas, icebergtest.Object{"type": "struct", "schema-id": t.SchemaID, "fields": fields})
}

// mergeAll lets the table become quiet, and wants one data file.
func (j *job) mergeAll() {
	j.Helper()
	j.ahead += 2 * time.Hour
	j.must(j.tick())
	if n := j.scan(j.head()).DataFiles; n != 1 || strings.Contains(j.log.String(), "WARN") {
		j.Fatalf("the table has %d data files:\n%s", n, &j.log)
	}
}

func TestColumnsOfAnyTypeMayStayUnwritten(t *testing.T) {
	l := newLake(t)
	l.target.Key, l.target.Properties["format-version"] = []string{"id"}, "3"
	j := l.start()
	l.order(0, "north", 0)
	l.order(1, "north", 1)
	l.must(j.deliver())

	l.addColumns(`{"id":10,"name":"doc","type":"variant","required":false},
		{"id":11,"name":"at","type":"timestamptz_ns","required":false},
		{"id":12,"name":"place","type":"geometry","required":false},
		{"id":13,"name":"nothing","type":"unknown","required":false},
		{"id":14,"name":"docs","required":false,
			"type":{"type":"list","element-id":15,"element":"variant","element-required":true}},
		{"id":16,"name":"mixed","required":false,"type":{"type":"struct","fields":[
			{"id":17,"name":"doc","type":"variant","required":true},{"id":18,"name":"n","type":"int","required":false}]}}`)
	l.must(j.tick())
	l.order(1, "south", 2)
	l.must(j.deliver())
	j = l.start()
	l.order(2, "west", 3)
	l.must(j.deliver())
	j.mergeAll()
	l.wantRows("0 north 0", "1 south 2", "2 west 3")
}

func TestAnUnwrittenColumnGetsItsDefault(t *testing.T) {
	l := newLake(t)
	l.target.Properties["format-version"] = "3"
	j := l.start()
	l.order(0, "north", 0)
	l.must(j.deliver())

	l.addColumns(`{"id":10,"name":"state","type":"string","required":true,"initial-default":"old","write-default":"new"},
		{"id":11,"name":"fee","type":"decimal(9,2)","required":false,"write-default":"-1.50"},
		{"id":12,"name":"day","type":"date","required":false,"initial-default":"1970-01-08"},
		{"id":13,"name":"most","type":"long","required":false,"write-default":5000000000},
		{"id":14,"name":"raw","type":"binary","required":false,"write-default":"6869"}`)
	l.must(j.tick())
	l.order(1, "south", 1)
	l.must(j.deliver())
	j.mergeAll()
	got := texts(l.scan(l.head()).Rows, "id", "state", "fee", "day", "most", "raw")
	if want := []string{"0 old - 7 - -", "1 new -150 - 5000000000 hi"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	l.addColumns(`{"id":15,"name":"huge","type":"long","required":false,"write-default":9007199254740993}`)
	l.wantError(j.tick(), "column huge has a default that Weir cannot write")
}

// deleteByEquality commits a file that deletes ids, as Flink does. The file itself does not exist,
// because the sink never reads one. An empty shop stands for the whole table.
func (j *job) deleteByEquality(shop string) {
	t, err := j.sink.client.Load(j.Context())
	j.must(err)
	spec, err := t.Spec(map[bool]int{true: 1}[shop == ""])
	j.must(err)
	file, err := ice.NewDataFileBuilder(spec.PartitionSpec, ice.EntryContentEqDeletes, "file:///"+shop, ice.ParquetFile,
		map[int]any{1000: shop}, nil, nil, 1, 1)
	j.must(err)
	added := []ice.DataFile{file.EqualityFieldIDs([]int{1}).Build()}
	j.must(t.Commit(j.Context(), table.Change{Added: added, Offsets: t.Offsets}))
}

// rowsByShop returns the number of rows in each data file that are not deleted by position.
func (j *job) rowsByShop(ctx context.Context) (all []string) {
	t, err := j.sink.client.Load(ctx)
	j.must(err)
	c, err := t.Contents(ctx)
	j.must(err)
	for _, f := range c.Data {
		live := f.Rows
		for _, d := range c.OwnDeletes(f) {
			live -= d.Rows
		}
		all = append(all, fmt.Sprint(f.Partition.Values[1000], " ", live))
	}
	return slices.Sorted(slices.Values(all))
}

func TestOnlyAFileWithEqualityDeletesIsNeverCopied(t *testing.T) {
	for scope, want := range map[string]string{
		"south": "[north 4 south 1 south 3]", "": "[north 1 north 3 south 1 south 3]",
	} {
		l := newLake(t)
		l.target.Key, l.target.PartitionBy = []string{"id"}, []iceberg.Partition{{Column: "shop", Transform: "identity"}}
		for id := range 8 {
			l.order(id, []string{"north", "south"}[id%2], 0)
		}
		j := l.start()
		l.must(j.deliver())
		l.catalog.Table.Specs = append(l.catalog.Table.Specs, icebergtest.Object{"spec-id": 1, "fields": []any{}})
		j.deleteByEquality(scope)

		l.catalog.Table.Properties["write.merge.mode"] = "copy-on-write"
		l.order(0, "north", 1)
		l.order(1, "south", 1)
		l.wantError(j.deliver(), "set the table's property write.merge.mode to merge-on-read")
		l.catalog.Table.Properties["write.merge.mode"] = "merge-on-read"
		l.must(j.deliver())
		l.ahead += 2 * time.Hour
		l.must(j.tick())
		if got := fmt.Sprint(j.rowsByShop(t.Context())); got != want || strings.Contains(l.log.String(), "WARN") {
			t.Errorf("with a delete in %q, got the files %s, want %s:\n%s", scope, got, want, &l.log)
		}
	}
}

// avroRecords decodes a manifest or a list without Iceberg's library.
func (l *lake) avroRecords(location string) (all []map[string]any) {
	f, err := os.Open(icebergtest.PathOf(location))
	l.must(err)
	defer f.Close()
	r, err := ocf.NewReader(f)
	l.must(err)
	for {
		var record map[string]any
		if r.Decode(&record) != nil {
			return all
		}
		all = append(all, record)
	}
}

func TestSeveralDecimalsCanPartitionATable(t *testing.T) {
	l := newLake(t)
	l.target.Key, l.target.Fields = []string{"id"}, l.target.Fields[:1]
	for name, precision := range map[string]int{"a": 4, "b": 4, "c": 30} {
		decimal := &schema.Type{Kind: schema.Decimal, Precision: precision, Scale: 2}
		l.target.Fields = append(l.target.Fields, schema.Field{Name: name, Type: decimal})
	}
	l.target.PartitionBy = []iceberg.Partition{
		{Column: "a", Transform: "identity"}, {Column: "b", Transform: "identity"}, {Column: "c", Transform: "truncate[100]"},
	}
	j := l.start()
	for _, ids := range [][]int{{0, 1, 2, 3}, {0}, {1}} { // the later commits copy values from manifests
		for _, id := range ids {
			l.send(id%2, fmt.Sprint(id), `{"a":"0.19","b":"-99.99","c":"-12.50"}`)
		}
		l.must(j.deliver())
	}
	j.mergeAll()

	for _, m := range l.avroRecords(l.head().List) {
		for _, entry := range l.avroRecords(m["manifest_path"].(string)) {
			got := fmt.Sprint(entry["data_file"].(map[string]any)["partition"])
			if want := "map[a:19/100 b:-9999/100 c_trunc:-13/1]"; got != want || m["partitions"] != nil {
				t.Errorf("got the partition %s and the bounds %v, want %s", got, m["partitions"], want)
			}
		}
	}
}

const fixedColumns = `{"id":1,"name":"a","type":"fixed[2]","required":false},
	{"id":2,"name":"b","type":"fixed[2]","required":false}`

func TestSeveralFixedColumnsCanPartitionATable(t *testing.T) {
	l, raw := newLake(t), &schema.Type{Kind: schema.Bytes}
	l.must(l.catalog.Create(`{"schema":{"type":"struct","schema-id":0,"fields":[` + fixedColumns + `]},
		"partition-spec":{"spec-id":0,"fields":[{"source-id":1,"field-id":1000,"name":"a","transform":"identity"},
			{"source-id":2,"field-id":1001,"name":"b","transform":"identity"}]}}`))
	l.target.Fields = []schema.Field{{Name: "a", Type: raw}, {Name: "b", Type: raw}}
	l.send(0, "", `{"b":"AP8="}`)
	l.must(l.start().deliver())
	entry := l.avroRecords(l.manifests()[0].FilePath())[0]
	if got := fmt.Sprint(entry["data_file"].(map[string]any)["partition"]); got != "map[a:<nil> b:[0 255]]" {
		t.Errorf("got the partition %s", got)
	}
}

func TestAListHasNoRangeOfUUIDs(t *testing.T) {
	l := newLake(t)
	l.target.Fields[2].Type = &schema.Type{Kind: schema.UUID}
	l.target.PartitionBy = []iceberg.Partition{
		{Column: "shop", Transform: "identity"}, {Column: "n", Transform: "identity"},
	}
	j := l.start()
	for _, firstDigits := range []string{"1c", "c", "1"} {
		for _, digit := range firstDigits {
			l.send(0, "", fmt.Sprintf(`{"shop":"","n":"%cb9d6bcd-bbfd-4b2d-9b5d-ab8dfbbd4bed"}`, digit))
		}
		l.must(j.deliver())
	}
	var got []string
	for _, m := range l.avroRecords(l.head().List) {
		if bounds, has := m["partitions"].([]any); has {
			got = append(got, fmt.Sprintf("%q", bounds[0].(map[string]any)["lower_bound"]))
		} else {
			got = append(got, "none")
		}
	}
	if want := `["" "" none]`; fmt.Sprint(got) != want {
		t.Errorf("the manifests have the lowest shops %s, want %s", got, want)
	}
}
