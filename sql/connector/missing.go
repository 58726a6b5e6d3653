package connector

import (
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sql/syntax"
)

// This file reads the option connector. For a connector that Weir lacks, the error advises how to
// reach the other system through a topic.

// connectors lists those that read or write rows. Blackhole and Print write nothing, and
// options.trial handles them.
var connectors = []string{"kafka", "upsert-kafka", JDBC, Filesystem, Iceberg, HTTPLookup, HTTPSink, Datagen, Pipeline}

// connector takes the required option 'connector', and returns its value. It returns "" after an
// error.
func (o *options) connector(def *syntax.CreateTable) string {
	if !o.has("connector") {
		return o.require("connector", connectors...)
	}

	option, ok := o.read("connector")
	name := strings.ToLower(option.Value)
	if !ok || slices.Contains(connectors, name) {
		return name
	}
	o.report.Errorf(option.Pos, "Weir lacks this connector%s; %s",
		nearest.Hint(name, slices.Concat(connectors, []string{Blackhole, Print})),
		onTopic(def, strings.HasSuffix(name, "-cdc")))
	return ""
}

// notInTopics matches the characters that the name of a topic cannot have.
var notInTopics = regexp.MustCompile(`[^\w.-]`)

// onTopic returns the advice to replace a table by one on a topic. It quotes none of the options.
func onTopic(def *syntax.CreateTable, hasChangeEvents bool) string {
	copier, name, formats := "Kafka Connect", "kafka", "'format' = 'json'"
	if hasChangeEvents {
		copier, formats = "Debezium", "'format' = 'debezium-json'"
	} else if def.PrimaryKey != nil {
		name, formats = "upsert-kafka", "'key.format' = 'json', 'value.format' = 'json'"
	}

	return "let " + copier + " link the other system to a topic, keep the columns, and write CREATE TABLE " +
		syntax.QuoteName(def.Name.Text) + " (...) WITH ('connector' = '" + name + "', 'topic' = '" +
		notInTopics.ReplaceAllString(def.Name.Text, "_") + "', " + formats + ")"
}
