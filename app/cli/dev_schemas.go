package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/weirstream/weir/app/trialschema"
	"github.com/weirstream/weir/config"
)

// This file handles the flag --schema of weir dev and weir playground, and weir dev --show-schema.

// startSchemas fills an embedded registry with the schemas of the pipeline. They come from files,
// such as those of --schema, or are copied from the configured registry, which the playground never
// reads. The caller closes the result.
func (f devFlags) startSchemas(ctx context.Context, local *config.Local) (*trialschema.Schemas, error) {
	o := trialschema.Options{Files: map[string][]string{}, Advice: "--schema %s=FILE", Offline: f.playground}
	for _, argument := range f.schemas {
		name, path, _ := strings.Cut(argument, "=")
		if path == "" {
			return nil, usageError{
				fmt.Errorf("--schema %s names no file, expected NAME=PATH with the name of a source or a sink", argument),
			}
		}
		o.Files[name] = append(o.Files[name], path)
	}
	schemas, err := trialschema.Start(ctx, local, o)
	if errors.As(err, new(*trialschema.FileError)) {
		return nil, usageError{fmt.Errorf("--schema %w", err)}
	}
	return schemas, asUsage(err)
}

// writeDerivedSchema writes the schema of a sink as the content of a schema file.
func writeDerivedSchema(w io.Writer, schemas *trialschema.Schemas, name string) error {
	text, err := schemas.Derived(name)
	if err != nil {
		return usageError{fmt.Errorf("--show-schema %w", err)}
	}
	var indented bytes.Buffer
	if json.Indent(&indented, []byte(text), "", "  ") == nil {
		text = indented.String()
	}
	_, err = fmt.Fprintln(w, strings.TrimSpace(text))
	return err
}
