package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/scaffold"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/textfile"
	"github.com/weirstream/weir/sidecar"
)

// This file is weir init --from-topic, which derives a job from the schema or the records of a
// topic. Package scaffold generates the text.

// initFromTopic writes a pipeline or a SQL job for the records of a topic.
func initFromTopic(cmd *cobra.Command, topic, file string, asJSON bool) error {
	c, err := loadConnection(cmd, "")
	if err != nil {
		return err
	}
	catalog, closeCatalog, err := openSchemas(c)
	if err != nil {
		return err
	}
	defer closeCatalog()
	client, err := scan.Open(cmd.Context(), sidecar.Connection(c))
	if err != nil {
		return err
	}
	defer client.Close()

	connection := scaffold.Connection{Brokers: c.Kafka.Brokers, Registry: c.SchemaRegistry.URL, Secured: secured(c)}
	if textfile.IsSQL(file) {
		table, err := scaffold.ReadTable(cmd.Context(), client, catalog, topic)
		if err != nil {
			return err
		}
		return initScript(cmd, table, connection, file, asJSON)
	}

	sample, err := scaffold.Sample(cmd.Context(), client, topic)
	if err != nil {
		return err
	}
	source, err := scaffold.Describe(cmd.Context(), catalog, topic, sample)
	if err != nil {
		return err
	}
	return initPipeline(cmd, source, connection, file, asJSON)
}

// initPipeline writes a YAML pipeline for source, after it has checked that the text is valid. It
// warns about the fields that the pipeline drops, and about values that it cannot read.
func initPipeline(cmd *cobra.Command, source *scaffold.Source, c scaffold.Connection, file string, asJSON bool) error {
	text := source.Pipeline(c)
	if _, err := config.Parse(file, text, nil); err != nil {
		return fmt.Errorf("the pipeline for topic %s would not be valid: %w", source.Topic, err)
	}
	if err := writeNew(file, text); err != nil {
		return err
	}
	for _, w := range []*scaffold.Warning{source.OmittedWarning(), source.UnfitWarning()} {
		if w != nil {
			writeWarning(cmd.ErrOrStderr(), w.String())
		}
	}
	if asJSON {
		return writePrintableJSON(cmd.OutOrStdout(), map[string]any{"file": file, "source": source})
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), "wrote %s for format %s, envelope %s, %s; next: %s\n", file, source.Format,
		cmp.Or(source.Envelope, "none"), render.Count(len(source.Fields), "field"),
		commandLine([]string{"weir", "validate", file}))
	return err
}

// secured reports whether the user has given c any TLS or SASL setting, or any secret.
func secured(c *config.Config) bool {
	return slices.ContainsFunc(config.Keys(), func(k config.Key) bool {
		return (k.Secret || strings.Contains(k.Path, ".tls.") || strings.Contains(k.Path, ".sasl.")) &&
			c.Origin(k.Path).Layer != "default"
	})
}
