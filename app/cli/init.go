package cli

import (
	_ "embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/pipelinetest"
	"github.com/weirstream/weir/internal/formats/textfile"
)

// This file is weir init. init_service.go has its flag --lang, and init_topic.go and init_script.go
// have --from-topic.

// starter is the pipeline that init writes.
//
//go:embed starter.yaml
var starter []byte

// starterTests are the tests of starter.
//
//go:embed starter_tests.yaml
var starterTests string

// The job and the tests that init writes for a file that ends in .sql.
var (
	//go:embed starter.sql
	sqlStarter []byte
	//go:embed starter_sql_tests.yaml
	sqlStarterTests string
)

func newInit() *cobra.Command {
	var lang, topic string
	var output *string
	cmd := &cobra.Command{
		Use:   "init [FILE]",
		Short: "Write a SQL script or a pipeline file to start from",
		Long: `Writes a pipeline with comments, pipeline.yaml unless another file is named. An existing file is never overwritten.
Tests for weir test are written beside it, as pipeline_test.yaml. A FILE that ends in .sql gets a SQL job.

With --lang, the argument is a directory, by default the current one. It gets a service with state and a timer,
a pipeline that calls the service, and tests. A service in Python or TypeScript includes a copy of the SDK.
A service in Go needs only the standard library.

With --from-topic, the job reads that topic and has the fields of its schema, or those of its last 1,000
JSON records. No value of a record and no credential is written to the file.`,
		Example: `  weir init job.sql
  weir validate job.sql
  weir init pipeline.yaml
  weir init --lang python shop
  weir init orders.sql --from-topic orders --brokers localhost:9092`,
		Args: arguments(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkInitFlags(cmd, topic); err != nil {
				return usageError{err}
			}
			if cmd.Flags().Changed("lang") {
				return initService(cmd.OutOrStdout(), lang, filepath.Join(args...))
			}
			file := "pipeline.yaml"
			if len(args) == 1 {
				file = args[0]
			}
			if topic != "" {
				return initFromTopic(cmd, topic, file, *output == "json")
			}
			text, tests := starter, starterTests
			if textfile.IsSQL(file) {
				text, tests = sqlStarter, sqlStarterTests
			}
			if err := writeNew(file, text); err != nil {
				return err
			}
			writeStarterTests(cmd.ErrOrStderr(), file, tests)
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "wrote %s; next: weir validate %s\n", file, file)
			return err
		},
	}
	cmd.Flags().StringVar(&lang, "lang", "", "also write a service in this language: python, typescript or go")
	cmd.Flags().StringVar(&topic, "from-topic", "", "write a job with the fields of this topic")
	connectionFlags(cmd)
	output = outputFlag(cmd, "text", "json")
	return cmd
}

// checkInitFlags refuses the flags that need --from-topic if there is no topic, and --lang together
// with a topic. topic is the value of --from-topic.
func checkInitFlags(cmd *cobra.Command, topic string) error {
	for _, name := range []string{"from-topic", "brokers", "schema-registry", "output"} {
		if cmd.Flags().Changed(name) && topic == "" {
			return fmt.Errorf("--%s has no effect without a topic in --from-topic", name)
		}
	}
	if topic != "" && cmd.Flags().Changed("lang") {
		return errors.New("both --lang and --from-topic choose the pipeline, expected one of them")
	}
	return nil
}

// writeStarterTests writes the tests beside the pipeline file. Scripts rely on the standard output
// and the exit status of weir init. So the messages go to w, which is standard error, and a failure
// to write the tests is only a warning.
func writeStarterTests(w io.Writer, pipeline, tests string) {
	file := strings.TrimSuffix(pipeline, filepath.Ext(pipeline)) + pipelinetest.Suffix
	text := fmt.Appendf(nil,
		"# Run these tests with weir test. docs/sql/testing.md describes the format.\npipeline: %q\n\n%s",
		filepath.Base(pipeline), tests)
	if err := writeNew(file, text); err != nil {
		writeWarning(w, "no tests were written: "+err.Error())
		return
	}
	fmt.Fprintf(w, "wrote %s; run it with: %s\n", file, commandLine([]string{"weir", "test", file}))
}

// writeNew writes a file that must not exist yet.
func writeNew(file string, text []byte) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return usageError{fmt.Errorf("%s already exists and was not changed; name another file", file)}
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return usageError{fmt.Errorf("the directory of %s does not exist; create it first, or name another file", file)}
	}
	if err != nil {
		return fmt.Errorf("the file cannot be written: %w", err)
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}
