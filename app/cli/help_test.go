package cli

import (
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
)

func TestAMisspeltCommandGetsASuggestion(t *testing.T) {
	for typed, want := range map[string]string{"stauts": "status", "savepoint craete": "create"} {
		status, _, errOut := weir(t, strings.Fields(typed)...)
		_, suggested, _ := strings.Cut(errOut, "did you mean")
		if status != 2 || !strings.Contains(suggested, want) {
			t.Errorf("weir %s: status %d, %s", typed, status, errOut)
		}
	}
}

func TestEachCommandHasAGroup(t *testing.T) {
	for _, cmd := range newRoot(Program{}).Commands() {
		if cmd.GroupID == "" && cmd.Name() != "version" && !cmd.IsAdditionalHelpTopicCommand() {
			t.Errorf("%s has no group", cmd.Name())
		}
	}
}

func withSubcommands(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, sub := range cmd.Commands() {
		all = append(all, withSubcommands(sub)...)
	}
	return all
}

func TestHelpFitsTheTerminalAndLosesNoWord(t *testing.T) {
	words := func(text string) string {
		return strings.Join(strings.Fields(strings.ReplaceAll(text, "\\\n", "")), " ")
	}
	for _, cmd := range withSubcommands(newRoot(Program{})) {
		for _, width := range []int{80, maxHelpWidth} {
			help := helpText(cmd, width)
			for line := range strings.SplitSeq(help, "\n") {
				if utf8.RuneCountInString(line) > width {
					t.Errorf("%s exceeds %d columns: %s", cmd.CommandPath(), width, line)
				}
			}

			own, _ := splitFlags(cmd)
			for _, part := range []string{cmd.Long, cmd.Example, flagUsages(own)} {
				if !strings.Contains(words(help), words(part)) {
					t.Errorf("%s lacks %s", help, part)
				}
			}
		}
	}
}

func TestHelpExamplesAreSQL(t *testing.T) {
	yamlJob := regexp.MustCompile(`weir [a-z ]+ \S+\.yaml`)
	for _, cmd := range withSubcommands(newRoot(Program{})) {
		if found := yamlJob.FindString(cmd.Example); found != "" && cmd.Name() != "init" {
			t.Errorf("%s has the example %s", cmd.CommandPath(), found)
		}
	}
}

func TestHelpDescribesSharedFlagsOnce(t *testing.T) {
	_, topic, _ := weir(t, "help", "flags")
	_, help, _ := weir(t, "status", "--help")
	for _, flag := range []string{"--state-dir", "--token-file"} {
		described := flag + " string"
		if !strings.Contains(topic, described) || !strings.Contains(help, flag) || strings.Contains(help, described) {
			t.Errorf("%s must be described in\n%s\nand only named in\n%s", flag, topic, help)
		}
	}
}
