//go:build integration

package docs

import (
	"os"
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/postgrestest"
)

// TestPostgresGuide sets the two variables that the page asks for.
func TestPostgresGuide(t *testing.T) {
	t.Parallel()
	env := []string{
		"PATH=" + buildWeir(t) + ":" + postgrestest.Bin(t) + ":" + os.Getenv("PATH"), "WEIR__HTTP__LISTEN=" + ports.Free(t),
		"BROKERS=" + kafkatest.Fake(t).Brokers()[0], "DATABASE_URL=" + postgrestest.Start(t).URL(),
	}
	shell{dir: t.TempDir(), env: env}.check(t, readPage(t, "docs/build/postgres.md"))
}
