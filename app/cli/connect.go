package cli

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/formats/schema/serde"
)

// This file gives the settings for Kafka and the schema registry to the commands that also work
// without a pipeline file, such as weir tail and weir produce.

// connectionFlags adds the flags of a command that can read a topic without a pipeline file.
func connectionFlags(cmd *cobra.Command) {
	cmd.Flags().String("brokers", "", "bootstrap brokers, host:port; WEIR__KAFKA__ variables give TLS and SASL")
	cmd.Flags().String("schema-registry", "",
		"URL of the schema registry; WEIR__SCHEMA_REGISTRY__ variables give its credentials")
}

// noPipeline stands in for the pipeline file where only flags and the environment give settings.
const noPipeline = "{version: 1, job: none, sources: {a: {topic: a}}, sinks: {b: {from: a, topic: b}}}"

// loadConnection returns the configuration of a command with connectionFlags. file may be empty.
func loadConnection(cmd *cobra.Command, file string) (c *config.Config, err error) {
	url, _ := cmd.Flags().GetString("schema-registry") // connectionFlags has added it
	if err := registry.CheckURL(url); url != "" && err != nil {
		return nil, usageError{fmt.Errorf("--schema-registry %w", err)}
	}
	text := noPipeline
	// Validation accepts the registry's credentials from the environment only if the pipeline has a
	// registry URL. So the URL goes into the text, in place of the opening brace.
	if url != "" {
		text = fmt.Sprintf("{schema_registry: {url: %q}, %s", url, text[1:])
	}
	if file != "" {
		c, err = load(cmd, file)
	} else {
		c, err = config.Parse("settings", []byte(text), cmd.Flags())
	}
	if err != nil {
		return c, err
	}
	c.Network = programOf(cmd.Context()).Network
	if url != "" {
		c.SchemaRegistry.URL = []string{url}
	}
	return c, nil
}

// loadForTopic is loadConnection for the arguments [FILE] NAME. kinds tells what NAME may name in a
// pipeline file.
func loadForTopic(cmd *cobra.Command, args []string, kinds string) (c *config.Config, file, name string, err error) {
	name, file = args[len(args)-1], strings.Join(args[:len(args)-1], "")
	// In "weir tail job.sql", the user has probably forgotten NAME. With --brokers, the only
	// argument is a topic even if a file has the same name.
	if info, err := os.Stat(name); file == "" && err == nil && !info.IsDir() && !cmd.Flags().Changed("brokers") {
		return nil, "", "", usageError{fmt.Errorf("%s is a file; name one of its %s after it", name, kinds)}
	}
	c, err = loadConnection(cmd, file)
	return c, file, name, err
}

// openSchemas returns the schemas of the registry of c, or nil if c has none.
func openSchemas(c *config.Config) (catalog *serde.Catalog, closeIt func(), err error) {
	client, err := c.SchemaRegistry.Client()
	if client == nil || err != nil {
		return nil, func() {}, err
	}
	catalog = serde.NewCatalog(client, nil)
	return catalog, catalog.Close, nil
}
