package restore

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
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
		// key is empty if the restore is refused.
		key string
	}{
		{"k\n", 5, "k"}, {random, 5, random}, {mark + "k", 5, ""}, {wide, 5, ""}, {wide, 6, "k"},
		// These files follow the advice of the refusal.
		{mark + mark + "k", 5, mark + "k"}, {mark + wide, 5, wide},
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
		if c.key == "" && !strings.Contains(fmt.Sprint(err), "one more mark in front") || c.key != "" && err != nil {
			t.Errorf("%+v: got %v", c, err)
		}
		want := hmac.New(sha256.New, []byte(c.key)).Sum(nil)
		if got := hashOfNothing(t); c.key != "" && got != fmt.Sprintf("%x", want) {
			t.Errorf("%+v: the hash is %s, want %x", c, got, want)
		}
	}
}

// hashOfNothing returns the hash of the empty string with the file key.
func hashOfNothing(t *testing.T) string {
	scope := expression.NewScope(format.Shape{Format: format.JSON})
	p, err := scope.Compile(`hmacSHA256("", secretFile("key"))`)
	if err != nil {
		t.Fatal(err)
	}
	frame := scope.Frame(nil)
	frame.Load(&record.Record{Value: []byte("{}")})
	hash, err := p.Eval(frame)
	if err != nil {
		t.Fatal(err)
	}
	return string(hash.Text())
}
