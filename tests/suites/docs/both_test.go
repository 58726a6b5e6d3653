package docs

import "strings"

// bothInfo marks a block whose output holds for a pipeline file and for the script of the same name.
const bothInfo = "console both"

// inBothLanguages returns the block's commands, and then the same commands with .sql in place of
// .yaml. It returns nil if no command names a pipeline file.
func (b block) inBothLanguages() []step {
	b.info = "console"
	steps, changed := b.commands(), false
	for _, s := range b.commands() {
		changed = changed || strings.Contains(s.command, ".yaml")
		s.command = strings.ReplaceAll(s.command, ".yaml", ".sql")
		steps = append(steps, s)
	}
	if !changed {
		return nil
	}
	return steps
}
