package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology"
)

// This file generates docs/reference/configuration.md from the tags of Config and the keys of the
// pipeline. Here "generated" keys are those that the SQL compiler sets. They get their own part at
// the end of the page; see reference_compiler.go.

const referenceHead = "# Configuration\n" + `
<!-- Written by "make reference" from the tags of config.Config. -->

A pipeline file is YAML and holds the settings of an instance together with the pipeline. ` +
	"`weir init`" + ` writes one to
start from, ` + "`weir validate`" + ` checks it, ` + "`weir config`" + ` shows the effective values and their origins.

- Flags override the environment, the environment overrides the file, and the file overrides the defaults.
- The variable of a key is its path in capitals with two underscores between the levels: ` +
	"`WEIR__KAFKA__BROKERS`" + ` is
  ` + "`kafka.brokers`" + `. Lists are separated by commas. A variable that starts with ` + "`WEIR__`" +
	` and names no key is refused.
- Values may refer to the environment: ` + "`${NAME}`" + `, or ` + "`${NAME:default}`" +
	` where the variable may be unset; ` + "`$${`" + ` stands
  for ` + "`${`" + ` itself.
- Durations have a unit: ` + "`250ms`, `5s`, `1m30s`, `7d`, `2w`" + `. A day is 24 hours. Sizes may have one: ` +
	"`900000`, `64KiB`, `256MiB`" + `.
- A secret is never shown. Its key with the ending ` + "`_file`" + ` names a file that is read again when it changes.
- Anchors, aliases and merge keys (` + "`<<: *defaults`" + `) work. Top-level keys that start with ` + "`x-`" +
	` are ignored and can hold anchors.
- YAML tags are refused, except the standard ones such as ` + "`!!str`" +
	`. Quote an expression that starts with ` + "`!`" + `.
- The file is UTF-8 or UTF-16, with any line ends, and at most 4MiB. With aliases expanded it may have 200,000 keys and values.
- An unknown key is refused. All errors in a file are reported at once, and the exit status is 2.

[pipeline.schema.json](../pipeline.schema.json) describes the file for editors. With the YAML language server, begin a file with
` + "`# yaml-language-server: $schema=…/docs/pipeline.schema.json`" + `.
`

const pipelineHead = `
## Pipeline

Sources, operators and sinks have names of your own: letters, digits, underscore and dash. State and metrics are bound to the
names of operators: a renamed operator gives its former name in ` + "`previously`" + `.

The key ` + "`sql`" +
	` names a [SQL script](../sql/writing-a-job.md) in place of the three sections, or beside them.
A relative path starts at the pipeline file.

Each operator needs one verb. [Expressions](expressions.md) have their own page.
`

// Reference returns the text of docs/reference/configuration.md.
func Reference() string { return ReferenceWith(nil) }

// ReferenceWith returns the reference of the settings, in Markdown, for a binary with the given
// verbs.
func ReferenceWith(verbs *topology.Registry) string {
	var b, generated strings.Builder
	b.WriteString(referenceHead)
	generated.WriteString(generatedHead)

	writeSettings(&b, "##", slices.DeleteFunc(Keys(), func(k Key) bool { return isGenerated(k.Path) }))
	writeSettings(&generated, "###", slices.DeleteFunc(Keys(), func(k Key) bool { return !isGenerated(k.Path) }))
	b.WriteString(propertiesReference())
	b.WriteString(clustersReference())

	b.WriteString(pipelineHead)
	tables := keyTables{}
	var generatedRows []keyRow
	for _, s := range []struct{ section, title string }{
		{"sources", "Sources"}, {"operators", "Operators"}, {"sinks", "Sinks"},
	} {
		var rows []keyRow
		for _, p := range sections(verbs)[s.section] {
			rows = append(rows, keyRows(s.section+".NAME", p, s.section == "operators" && isVerb(verbs, p.Name))...)
		}
		chosen, others := splitGenerated(rows)
		tables.write(&b, s.title, chosen)
		generatedRows = append(generatedRows, others...)
	}
	tables.write(&generated, "Sources, operators and sinks", generatedRows)
	return b.String() + generated.String()
}

// writeSettings writes a table for each section. level is the Markdown prefix of its heading, such
// as ##.
func writeSettings(b *strings.Builder, level string, keys []Key) {
	section := "-" // no section has this name; "" is the top level
	for _, k := range keys {
		name := ""
		if i := strings.LastIndex(k.Path, "."); i >= 0 {
			name = k.Path[:i]
		}
		if name != section {
			section = name
			fmt.Fprintf(b, "\n%s %s\n\n| key | value | default | meaning |\n|---|---|---|---|\n", level, title(name))
		}
		fmt.Fprintf(b, "| `%s`<br>`%s` | %s | %s | %s |\n",
			k.Path, k.Environment(), k.values(), code(k.Default), k.describe())
	}
}

func title(section string) string {
	if section == "" {
		return "Job"
	}
	return "`" + section + "`"
}

func code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + text + "`"
}

func escape(text string) string { return strings.ReplaceAll(text, "|", `\|`) }

// values says what a setting may be.
func (k *Key) values() string {
	if len(k.Enum) > 0 {
		return words(k.words())
	}
	switch {
	case k.Max != "":
		return fmt.Sprintf("%s, %s to %s", k.Type.name(), k.Min, k.Max)
	case k.Min != "":
		return fmt.Sprintf("%s, at least %s", k.Type.name(), k.Min)
	}
	return k.Type.name()
}

// name returns the term for t that users read. Some terms differ from the values of the Type
// constants, which cannot change because they are part of the Go API.
func (t Type) name() string {
	switch t {
	case Text:
		return "string"
	case List:
		return "list of strings"
	case Int:
		return "integer"
	}
	return string(t)
}

func words(list []string) string { return "`" + strings.Join(list, "`, `") + "`" }

// describe returns the key's description, with notes on its secret file and flag.
func (k *Key) describe() string {
	text := escape(k.Meaning)
	if k.Secret {
		text += fmt.Sprintf(" Secret; also `%s`.", k.FileTwin())
	}
	if k.Flag != "" {
		text += fmt.Sprintf(" Flag `--%s`.", k.Flag)
	}
	return text
}
