package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/app/query/display"
	"github.com/weirstream/weir/app/query/shell"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/remote/viewclient"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sql/syntax"
)

// This file is the command line of weir sql. Package query runs a query, and package shell is the
// interactive shell.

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
		Short: "Run a SQL query on files, topics or views",
		Long: `Runs the last SELECT of a script in this process, or prints the pipeline file for its last EXPLAIN. A QUERY
beside -f is added to the end of the file. The command writes nothing to the brokers; weir run runs INSERT statements.

Without a query it is a shell, which also takes its statements from a pipe. QUERY may also be one command of
the shell, such as SHOW TOPICS or SHOW CREATE TABLE orders.

A query follows its topics until Ctrl-C, unless --final is given. A table without CREATE TABLE is the file
or the topic of that name, with the columns of its schema or of a sample. docs/sql/shell.md has examples, and
docs/sql/writing-a-job.md describes the language.

With --address, the views of a running job are tables too. A query reads each view whole, at one checkpoint.
Without --brokers, it then prints only the final rows.

Exit status: 0 success, 1 failed at run time, 2 wrong query or command line, 3 record error.`,
		Example: `  weir sql "SELECT 0.1 + 0.2 AS total" --final`,
		Args:    arguments(cobra.MaximumNArgs(1)),
		RunE:    c.run,
	}
	f := cmd.Flags()
	f.StringVarP(&c.file, "file", "f", "", "file with the script")
	f.StringArrayVar(&c.inputs, "input", nil, "TABLE=FILE reads a table from a JSON or CSV file; - is standard input")
	f.BoolVar(&c.final, "final", false,
		"read topics up to their current end, and print the rows that remain instead of the changes")
	connectionFlags(cmd)
	f.String("address", "", "http.listen of a job whose views the query reads: host:port, or an http or https URL")
	clientFlags(cmd)
	c.output = outputFlag(cmd, "table", "jsonl")
	return cmd
}

// run collects the script and the places that tables may come from: files, the views of a job, and
// Kafka. It then runs the script or the shell.
func (c *sqlCommand) run(cmd *cobra.Command, args []string) (err error) {
	o := query.Options{
		Final: c.final, JSON: *c.output == "jsonl", Out: cmd.OutOrStdout(), Screen: display.SizeOf(cmd.OutOrStdout()),
		Verbs: programOf(cmd.Context()).Verbs,
		Warn:  func(text string) { writeWarning(cmd.ErrOrStderr(), text) },
	}
	if o.Parts, err = c.parts(args); err != nil {
		return usageError{err}
	}
	// Progress is shown only on a terminal.
	if display.SizeOf(cmd.ErrOrStderr()) != nil {
		o.Progress = cmd.ErrOrStderr()
	}
	// Without a script, the shell reads standard input, so a table cannot read it too.
	if o.Parts == nil && slices.ContainsFunc(c.inputs, func(input string) bool { return strings.HasSuffix(input, "=-") }) {
		return usageError{
			errors.New("the shell reads its statements from standard input; give a query beside --input TABLE=-"),
		}
	}
	if o.Files, err = c.files(cmd.InOrStdin(), o.Warn); err != nil {
		return usageError{err}
	}
	if o.Job, err = openSQLJob(cmd); err != nil {
		return err
	}
	if o.Cluster, err = openSQLCluster(cmd); err != nil {
		return err
	}
	defer o.Close()
	// Views are read once, so without brokers there are no changes to follow.
	o.Final = o.Final || o.Job != nil && o.Cluster == nil
	err = runSQL(cmd, o)
	if errors.As(err, new(query.InputError)) {
		return usageError{err}
	}
	return err
}

// runSQL runs the script of o, or the shell if there is none. The shell is interactive only if both
// its input and its output are terminals.
func runSQL(cmd *cobra.Command, o query.Options) error {
	if o.Parts == nil && render.NewScreen(o.Out).Terminal && term.IsTerminal(int(os.Stdin.Fd())) {
		return shell.New(o).Interact(cmd.Context(), shell.HistoryFile(), cmd.ErrOrStderr())
	}
	ctx, stop := interruptible(cmd.Context())
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal ends a process whose output is blocked
	if o.Parts == nil {
		return shell.New(o).Pipe(ctx, "stdin", cmd.InOrStdin())
	}
	// A single command of the shell, such as SHOW TOPICS, is not a query.
	if command, bad := syntax.ParseCommand(o.Parts[0].Text); command != nil && bad == nil && len(o.Parts) == 1 {
		return shell.New(o).Pipe(ctx, o.Parts[0].Name, strings.NewReader(string(o.Parts[0].Text)))
	}
	return query.Run(ctx, o)
}

// openSQLJob returns a client for the views of the job at --address, or nil without that flag.
func openSQLJob(cmd *cobra.Command) (*viewclient.Client, error) {
	if !cmd.Flags().Changed("address") {
		return nil, nil
	}
	t, err := targetFromEnvironment(cmd)
	if err != nil {
		return nil, err
	}
	return viewclient.NewClient(viewclient.Options{URL: t.URL(), HTTPClient: t.Client(0)}), nil
}

// openSQLCluster connects to the Kafka cluster of --brokers and to its schema registry, if there is
// one. It returns nil without --brokers.
func openSQLCluster(cmd *cobra.Command) (*query.Cluster, error) {
	if !cmd.Flags().Changed("brokers") {
		return nil, nil
	}
	settings, err := loadConnection(cmd, "")
	if err != nil {
		return nil, err
	}
	schemas, closeSchemas, err := openSchemas(settings)
	if err != nil {
		return nil, err
	}
	client, err := scan.Open(cmd.Context(), sidecar.Connection(settings))
	if err != nil {
		closeSchemas()
		return nil, err
	}
	return &query.Cluster{
		Client: client, Schemas: schemas, Registry: settings.SchemaRegistry.URL,
		Tail: func(topic string, partition int32, offset int64) string {
			return tailLine(cmd, partition, offset, topic)
		},
	}, nil
}

// parts returns the pieces of the script: the file of -f, and then the query in args. It returns
// nil if neither is given, which selects the shell.
func (c *sqlCommand) parts(args []string) (parts []query.Part, err error) {
	if c.file != "" {
		text, err := syntax.ReadFile(c.file)
		if err != nil {
			return nil, err
		}
		parts = append(parts, query.Part{Name: c.file, Text: text})
	}
	switch {
	case len(args) == 0:
		return parts, nil
	case strings.HasSuffix(args[0], ".sql") && len(strings.Fields(args[0])) == 1:
		return nil, fmt.Errorf("the argument is a query; to run a file, write -f %s", args[0])
	}
	return append(parts, query.Part{Name: "query", Text: syntax.Source(args[0])}), nil
}

// files reads the file of each --input, by the name of its table.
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
		// stdin becomes nil once a table has taken it, so that the case above refuses a second one.
		case path == "-":
			path, stream, stdin = "stdin", stdin, nil
		}
		if files[table], err = query.ReadFile(path, stream, warn); err != nil {
			return nil, err
		}
	}
	return files, nil
}
