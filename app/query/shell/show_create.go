package shell

import (
	"context"
	"fmt"
	"strings"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/app/scaffold"
	"github.com/weirstream/weir/sql/outline"
	"github.com/weirstream/weir/sql/syntax"
)

// showCreate prints the CREATE TABLE of a topic, a file or a declared table.
func (s *Shell) showCreate(ctx context.Context, part query.Part, given syntax.Name) error {
	kinds, err := s.tables(ctx)
	if err != nil {
		return err
	}
	name, unknown := resolve(given, kinds)
	if unknown != nil {
		return mistake(part, unknown)
	}

	var text string
	switch kinds[name] {
	case topicKind:
		text, err = s.tableOfTopic(ctx, name)
	case fileKind:
		text, err = s.tableOfFile(ctx, name)
	case tableKind:
		text = s.declaration(name)
	default:
		err = mistake(part, syntax.Errorf(given.Pos, "%s is a view; DESCRIBE lists its columns", name))
	}
	if err != nil {
		return err
	}

	if s.options.JSON {
		return s.print([]string{"result"}, [][]string{{text}})
	}
	_, err = fmt.Fprintln(s.options.Out, text)
	return err
}

// tableOfTopic returns a CREATE TABLE that is inferred from a sample of the topic. It warns where
// that table would lose data or could not run as a job.
func (s *Shell) tableOfTopic(ctx context.Context, topic string) (string, error) {
	c := s.options.Cluster
	t, err := scaffold.ReadTable(ctx, c.Client, c.Schemas, topic)
	if err != nil {
		return "", err
	}

	for _, w := range t.Warnings() {
		s.options.Warn(w.String())
	}
	if t.NeedsPipeline() {
		s.options.Warn("a job needs a pipeline file to decode this topic; weir init job.sql --from-topic writes both")
	}
	return t.Create(topic, c.Registry), nil
}

func (s *Shell) tableOfFile(ctx context.Context, name string) (string, error) {
	columns, err := s.columns(ctx, name, fileKind)
	var lines []string
	for _, c := range columns[name] {
		lines = append(lines, "  "+syntax.QuoteName(c.Name)+" "+c.Type.Declared())
	}
	return "CREATE TABLE " + syntax.QuoteName(name) + " (\n" + strings.Join(lines, ",\n") + "\n);", err
}

// declaration returns the CREATE and ALTER statements of a table. Strings that may be secrets are
// replaced by a placeholder.
func (s *Shell) declaration(name string) string {
	var texts []string
	for _, d := range s.definitions {
		// removedBy names the command that would remove a definition, so DropTable marks a table.
		if d.removedBy != syntax.DropTable || d.name != name {
			continue
		}
		for _, statement := range outline.Of("", 1, d.part.Text, nil).Statements { // execute has parsed the text
			if statement.Kind == tableKind {
				texts = append(texts, statement.SQL)
			}
		}
	}

	text := strings.Join(texts, "\n")
	if strings.Contains(text, syntax.HiddenString) {
		s.options.Warn("each " + syntax.HiddenString + " hides a string that may be a secret; fill it in before you use this")
	}
	return text
}
