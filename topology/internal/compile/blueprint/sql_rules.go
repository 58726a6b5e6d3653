package blueprint

import (
	"fmt"

	"github.com/weirstream/weir/topology/internal/compile/written"
)

// The SQL front end generates the names of operators, and state is found by those names. If a later
// release translates SQL differently, a name such as totals-group may stand for other state. So a
// blueprint stores the version of that translation, and a binary refuses one that it does not know.

// knownSQLRules is the newest version of the rules by which this binary lowers SQL.
const knownSQLRules = 1

// checkSQLRules refuses state from later rules, under which the same names may hold other rows.
func (b *Blueprint) checkSQLRules() error {
	if b.SQLRules > knownSQLRules {
		return fmt.Errorf("the job's SQL was lowered by the unknown rules %d: %w", b.SQLRules, ErrVersion)
	}
	return nil
}

// Settings returns the settings with which the pipeline of b was compiled. A blueprint that
// stores none has the defaults for its SQLRules.
func (b *Blueprint) Settings() written.Settings { return written.SettingsOr(b.Compiler, b.SQLRules) }
