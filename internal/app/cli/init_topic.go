package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/app/cli/render"
	"github.com/weirstream/weir/internal/app/scaffold"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/textfile"
	"github.com/weirstream/weir/sidecar"
)

// initFromTopic writes a pipeline for the records of a topic.
func initFromTopic(cmd *cobra.Command, topic, file string, asJSON bool) error {
	if textfile.IsSQL(file) {
		return usageError{
			errors.New("--from-topic writes YAML; name a .yaml file, or see the topic's columns with DESCRIBE in weir sql"),
		}
	}
	c, err := loadConnection(cmd, "")
	if err != nil {
		return err
	}
	source, err := describeTopic(cmd, c, topic)
	if err != nil {
		return err
	}
	text := source.Pipeline(scaffold.Connection{
		Brokers: c.Kafka.Brokers, Registry: c.SchemaRegistry.URL, Secured: secured(c),
	})
	if _, err := config.Parse(file, text, nil); err != nil {
		return fmt.Errorf("the pipeline for topic %s would not be valid: %w", topic, err)
	}
	if err := writeNew(file, text); err != nil {
		return err
	}
	for _, w := range []*scaffold.Warning{source.OmittedWarning(), source.UnfitWarning()} {
		if w != nil {
			writeWarning(cmd.ErrOrStderr(), w.Problem+"; "+w.Fix)
		}
	}
	if asJSON {
		return writePrintableJSON(cmd.OutOrStdout(), map[string]any{"file": file, "source": source})
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "wrote %s for format %s, envelope %s, %s; next: %s\n", file, source.Format,
		cmp.Or(source.Envelope, "none"), render.Count(len(source.Fields), "field"),
		commandLine([]string{"weir", "validate", file}))
	return err
}

func describeTopic(cmd *cobra.Command, c *config.Config, topic string) (*scaffold.Source, error) {
	catalog, closeCatalog, err := openSchemas(c)
	if err != nil {
		return nil, err
	}
	defer closeCatalog()
	client, err := scan.Open(cmd.Context(), sidecar.Connection(c))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	sample, err := scaffold.Sample(cmd.Context(), client, topic)
	if err != nil {
		return nil, err
	}
	return scaffold.Describe(cmd.Context(), catalog, topic, sample)
}

// secured reports whether c has TLS settings or credentials.
func secured(c *config.Config) bool {
	return slices.ContainsFunc(config.Keys(), func(k config.Key) bool {
		return (k.Secret || strings.Contains(k.Path, ".tls.") || strings.Contains(k.Path, ".sasl.")) &&
			c.Origin(k.Path).Layer != "default"
	})
}
