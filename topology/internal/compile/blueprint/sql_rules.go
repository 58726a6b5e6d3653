package blueprint

import (
	"fmt"

	"github.com/weirstream/weir/topology/internal/compile/written"
)

// knownSQLRules is the newest version of the rules by which this binary lowers SQL.
const knownSQLRules = 1

// checkSQLRules refuses state from later rules, under which the same names may hold other rows.
func (b *Blueprint) checkSQLRules() error {
	if b.SQLRules > knownSQLRules {
		return fmt.Errorf("the job's SQL was lowered by the unknown rules %d: %w", b.SQLRules, ErrVersion)
	}
	return nil
}

// SettingsOf returns the settings with which the pipeline of b was compiled.
func SettingsOf(b *Blueprint) written.Settings { return written.SettingsOr(b.Compiler, b.SQLRules) }
