package database_test

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/topology/internal/destinations/database"
)

// tableOf compiles a copy of one column of a type.
func tableOf(t *testing.T, declared, options string) *postgres.Target {
	t.Helper()
	c, err := config.Parse("job.sql", fmt.Appendf(nil, `SET 'pipeline.name' = 'copy';
		CREATE TABLE a (c %s) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
		CREATE TABLE b (c %[1]s) WITH ('connector' = 'jdbc', 'url' = 'postgres://127.0.0.1:1/d', 'table-name' = 'b' %s);
		INSERT INTO b SELECT c FROM a;`, declared, options), nil)
	if err != nil {
		t.Fatal(err)
	}
	return c.Graph.Sinks[0].Destination.(database.Postgres).Target
}

func TestTheLoginOfATableJoinsItsURL(t *testing.T) {
	url := tableOf(t, "INT", ", 'username' = 'u', 'password' = 'HUSH &@'").URL.Reveal()
	if want := "postgres://127.0.0.1:1/d?user=u&password=HUSH%20%26%40"; url != want {
		t.Errorf("got %s, want %s", url, want)
	}
}

// More than 6 digits would make create choose a text column.
func TestTheSinkKnowsTheDeclaredDigitsOfASecond(t *testing.T) {
	for declared, want := range map[string]int{
		"TIMESTAMP(0)": 0, "TIMESTAMP_LTZ(2)": 2, "TIMESTAMP(3)": 3, "TIMESTAMP(4)": 4, "TIMESTAMP": 6,
		"TIMESTAMP(9)": 6, "TIME(0)": 0, "TIME(3)": 3,
	} {
		if got := tableOf(t, declared, "").Fields[0].Type.Scale; got != want {
			t.Errorf("%s has %d digits, want %d", declared, got, want)
		}
	}
}

func TestOnlyAnExplicitRefuseForbidsRoundingATime(t *testing.T) {
	for options, want := range map[string]bool{
		"": false, ", 'weir.excess_digits' = 'cut'": false, ", 'weir.excess_digits' = 'refuse'": true,
	} {
		if got := tableOf(t, "TIMESTAMP(3)", options).RefusesTimes; got != want {
			t.Errorf("%q refuses times: %t", options, got)
		}
	}
}
