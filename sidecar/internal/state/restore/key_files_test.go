package restore

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

func TestStoredHashesKeepTheirKey(t *testing.T) {
	const script = `SET 'pipeline.name' = 'mask';
		CREATE TABLE a (s STRING) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
		CREATE TABLE b WITH ('topic' = 'b') LIKE a;
		INSERT INTO b SELECT hmacSHA256(s, secretFile('key')) FROM a`
	const mark, wide, random = "\ufeff", "\xff\xfek\x00", "\x00\xff\r\n\xfe"
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		file        string
		planVersion int
		refused     bool
	}{
		{"k\n", 5, false}, {random, 5, false}, {mark + "k", 5, true}, {wide, 5, true}, {wide, 6, false},
		{mark + mark + "k", 5, false}, {mark + wide, 5, false}, // as the refusal advises
	} {
		if err := os.WriteFile("key", []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		conf, err := config.Parse("job.sql", []byte(script), nil)
		if err != nil {
			t.Fatal(err)
		}
		l := Layout{Partitions: topology.Partitions{"a": 1, "b": 1}, Plan: &topology.Plan{Subtasks: 1}}
		last := &checkpoint.Manifest{Plan: fmt.Sprintf(`{"plan_version":%d}`, c.planVersion)}

		_, err = l.fit(&settings.Settings{Graph: conf.Graph}, stored.Checkpoint{Manifest: last}, nil, 0)
		if (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), "one more mark in front") {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
