package cli

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/tool/query"
	"github.com/weirstream/weir/sidecar"
)

// sqlCommand is the command line of weir sql.
type sqlCommand struct {
	file   string
	inputs []string
	final  bool
	output *string
}

func newSQL() *cobra.Command {
	var c sqlCommand
	cmd := &cobra.Command{
		Use:   "sql [QUERY | -f FILE]",
		Short: "Run a SQL query on files or topics",
		Long: `Runs the last SELECT of a script in this process, or prints the pipeline file for its last EXPLAIN. A QUERY
beside -f is added to the end of the file. The command writes nothing to the brokers; weir run runs INSERT statements.

A table without CREATE TABLE has the columns that its JSON values have. Each input is held in memory, and may have 1GiB.
docs/build/sql.md describes the language.

Exit status: 0 success, 1 failed at run time, 2 wrong query or command line, 3 record error.`,
		Example: `  weir sql "SELECT 0.1 + 0.2 AS total" --final`,
		Args:    arguments(cobra.MaximumNArgs(1)),
		RunE:    c.run,
	}
	f := cmd.Flags()
	f.StringVarP(&c.file, "file", "f", "", "file with the script")
	f.StringArrayVar(&c.inputs, "input", nil, "TABLE=FILE reads a table from JSON lines; - is standard input")
	f.BoolVar(&c.final, "final", false, "print the rows that remain at the end, instead of each change after + or -")
	f.String("brokers", "", "read the other tables from these brokers, up to the current end; WEIR__KAFKA__ variables give TLS and SASL")
	c.output = outputFlag(cmd, "table", "jsonl")
	return cmd
}

func (c *sqlCommand) run(cmd *cobra.Command, args []string) (err error) {
	o := query.Options{
		Final: c.final, JSON: *c.output == "jsonl", Out: cmd.OutOrStdout(),
		Warn: func(text string) { writeWarning(cmd.ErrOrStderr(), text) },
	}
	if o.Parts, err = c.parts(args); err != nil {
		return usageError{err}
	}
	if o.Files, err = c.files(cmd.InOrStdin(), o.Warn); err != nil {
		return usageError{err}
	}
	if cmd.Flags().Changed("brokers") {
		settings, err := config.Parse("settings", []byte(noPipeline), cmd.Flags())
		if err != nil {
			return err
		}
		client, err := scan.Open(cmd.Context(), sidecar.Connection(settings))
		if err != nil {
			return err
		}
		defer client.Close()
		o.Topic = func(name string) (*query.Input, error) { return query.ReadTopic(cmd.Context(), client, name) }
	}
	return query.Run(cmd.Context(), o)
}

func (c *sqlCommand) parts(args []string) (parts []query.Part, err error) {
	if c.file != "" {
		text, err := syntax.ReadFile(c.file)
		if err != nil {
			return nil, err
		}
		parts = append(parts, query.Part{Name: c.file, Text: text})
	}
	switch {
	case len(args) == 0 && parts == nil:
		return nil, errors.New("which query? give it as an argument, or name a script with -f")
	case len(args) == 0:
		return parts, nil
	case strings.HasSuffix(args[0], ".sql") && len(strings.Fields(args[0])) == 1:
		return nil, fmt.Errorf("the argument is a query; to run a file, write -f %s", args[0])
	}
	return append(parts, query.Part{Name: "query", Text: syntax.Source(args[0])}), nil
}

func (c *sqlCommand) files(stdin io.Reader, warn func(string)) (files map[string]*query.Input, err error) {
	files = map[string]*query.Input{}
	for _, input := range c.inputs {
		var stream io.Reader
		table, path, _ := strings.Cut(input, "=")
		switch {
		case table == "" || path == "":
			return nil, fmt.Errorf("--input %s is incomplete, expected TABLE=FILE", input)
		case files[table] != nil, path == "-" && stdin == nil:
			return nil, fmt.Errorf("--input %s: each table, and standard input, may be given once", input)
		case path == "-":
			path, stream, stdin = "stdin", stdin, nil
		}
		if files[table], err = query.ReadFile(path, stream, warn); err != nil {
			return nil, err
		}
	}
	return files, nil
}
