package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/internal/report/nearest"
)

// This file lays out the help of the commands, in place of cobra's templates.

// addGroup adds commands that the help lists under a title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	for _, cmd := range commands {
		cmd.GroupID = title
		root.AddCommand(cmd)
	}
}

// onlySubcommands checks the arguments of a command that has no work of its own. Any argument is
// then an unknown subcommand, so the error suggests the most similar one.
func onlySubcommands(cmd *cobra.Command, args []string) error {
	err := cobra.NoArgs(cmd, args)
	if err == nil {
		return nil
	}

	var names []string
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			names = append(names, sub.Name())
		}
	}
	if similar := nearest.Match(args[0], names); similar != "" {
		return fmt.Errorf("%w (did you mean %s?)", err, similar)
	}
	return err
}

// The limits of the width of the help. Output that is no terminal gets the greater one.
const minHelpWidth, maxHelpWidth = 60, 100

func helpWidth(w io.Writer) int {
	if f, isFile := w.(*os.File); isFile {
		if width, _, _ := term.GetSize(int(f.Fd())); width > 0 {
			return min(max(width, minHelpWidth), maxHelpWidth)
		}
	}
	return maxHelpWidth
}

// helpText returns the help of a command, in lines of at most width characters.
func helpText(cmd *cobra.Command, width int) string {
	text := render.Paragraphs(cmp.Or(cmd.Long, cmd.Short), width)
	section := func(title, body string) {
		if body != "" {
			text += "\n" + title + "\n" + body
		}
	}
	// A page such as weir help flags cannot be run, so it has no usage and no flags.
	if cmd.IsAdditionalHelpTopicCommand() {
		return text
	}

	usage := cmd.UseLine()
	if cmd.HasAvailableSubCommands() {
		usage = cmd.CommandPath() + " COMMAND"
	}
	section("Usage:", render.Columns("  "+usage, width))
	section("Aliases:", render.Columns("  "+strings.Join(cmd.Aliases, ", "), width))
	section("Examples:", render.Commands(cmd.Example, width))

	ungrouped := "Commands:"
	for _, group := range cmd.Groups() {
		section(group.Title, render.Columns(subcommandList(cmd, group.ID), width))
		ungrouped = "Other:"
	}
	section(ungrouped, render.Columns(subcommandList(cmd, ""), width))

	own, shared := splitFlags(cmd)
	section("Flags:", render.Columns(flagUsages(own), width))
	section("Shared flags (see weir help flags):", render.Columns("  "+strings.Join(shared, ", "), width))
	if cmd.HasAvailableSubCommands() {
		text += "\n" + render.Paragraphs(usage+" --help describes a command.", width)
	}
	return text
}

// subcommandList returns a line for each subcommand in a group.
func subcommandList(cmd *cobra.Command, group string) (list string) {
	for _, sub := range cmd.Commands() {
		// cobra does not count its own help command as available.
		if sub.GroupID == group && (sub.IsAvailableCommand() || sub.Name() == "help") {
			list += fmt.Sprintf("  %-*s  %s\n", sub.NamePadding(), sub.Name(), sub.Short)
		}
	}
	return list
}
