package sql

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/pflag"

	"github.com/weirstream/weir/config"
)

func TestTheFlagJobIsEnoughAsAName(t *testing.T) {
	file := filepath.Join(t.TempDir(), "job.sql")
	must(t, os.WriteFile(file, []byte(`
		CREATE TABLE a (n INT) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
		CREATE TABLE b WITH ('connector' = 'filesystem', 'path' = '/lake', 'format' = 'json') AS SELECT n FROM a;
		INSERT INTO b SELECT -n FROM a`), 0o600))
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	config.AddFlags(flags)
	must(t, flags.Set("job", "shop"))

	deployed, err := config.Load(config.Options{File: file, Flags: flags})
	must(t, err)
	local, err := config.LoadLocal(file)
	must(t, err)

	for want, c := range map[string]*config.Config{"shop-b": deployed, "trial-b": local.Config} {
		if sinks := c.Spec.Sinks; sinks[0].Topic != want || sinks[1].Topic != want {
			t.Errorf("the topics are %s and %s, want %s", sinks[0].Topic, sinks[1].Topic, want)
		}
	}
}
