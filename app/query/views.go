package query

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/remote/viewclient"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sql/syntax"
)

// staleAge is how old the checkpoint of a view must be for a query to warn that the view is stale.
const staleAge = time.Minute

// ViewNames returns the names of the views that the running job o.Job serves, including aliases.
func (o Options) ViewNames(ctx context.Context) ([]string, error) {
	views, err := findViews(ctx, o)
	return slices.Collect(maps.Keys(views)), err
}

// jobViews has the views of a running job under each of their names, for one run.
type jobViews map[string]*jobView

// findViews asks the job at --address which views it serves. It fetches no rows, and returns nil
// without a job.
func findViews(ctx context.Context, o Options) (jobViews, error) {
	if o.Job == nil {
		return nil, nil
	}
	described, err := o.Job.Describe(ctx)
	if hasReason(err, "unauthorized") {
		return nil, errors.New("the token for --address is missing or wrong; " +
			"give the job's http.read_token or http.token with --token-file or in WEIR__HTTP__TOKEN")
	}
	if err != nil {
		return nil, fmt.Errorf("listing the views at --address: %w", err)
	}

	views := jobViews{}
	for _, d := range described {
		view := &jobView{Description: d, client: o.Job, warn: o.Warn}
		for _, name := range append(d.Aliases, d.Name) {
			views[name] = view
		}
	}
	return views, nil
}

func hasReason(err error, reason string) bool {
	refusal, ok := errors.AsType[*viewclient.Error](err)
	return ok && refusal.Reason == reason
}

func (views jobViews) unknown(name string) error {
	hint := cmp.Or(nearest.Hint(name, slices.Sorted(maps.Keys(views))), "; SHOW VIEWS lists the views")
	return mistake{fmt.Errorf("the job has no view %s%s", name, hint)}
}

func (views jobViews) close() {
	for _, view := range views {
		if view.file != nil {
			// An error does not matter: the file is deleted already, and a view with an alias is in
			// the map twice, so that its second Close fails.
			_ = view.file.Close()
		}
	}
}

// jobView is a view that a running job serves. It copies the rows to a temporary file at the first
// use. So all passes of a query, and both sides of a self-join, read the same checkpoint.
type jobView struct {
	viewclient.Description
	client *viewclient.Client
	warn   func(string)
	file   *os.File
	rows   *Input
}

// declaredColumns returns nil unless the job knows all columns and their types. The rows of a view
// that is Open may have further columns.
func (v *jobView) declaredColumns() (columns []syntax.ColumnDef) {
	for _, c := range v.Columns {
		column, ok := declaredColumn(c)
		if !ok || v.Open {
			return nil
		}
		columns = append(columns, column)
	}
	return columns
}

// declaredColumn parses the SQL type that the job reports for c. ok is false if the job knows none.
func declaredColumn(c viewclient.Column) (_ syntax.ColumnDef, ok bool) {
	statements, bad := syntax.Parse(syntax.Source("CREATE TABLE t (c " + c.Type + ")"))
	if bad != nil {
		return syntax.ColumnDef{}, false
	}
	table, ok := statements[0].(*syntax.CreateTable)
	if !ok || len(table.Columns) != 1 {
		return syntax.ColumnDef{}, false
	}
	return syntax.ColumnDef{Name: syntax.Name{Text: c.Name}, Type: table.Columns[0].Type}, true
}

// completed returns the sampled columns with the types that the job knows, and with the columns that
// the sample lacks.
func (v *jobView) completed(sampled []syntax.ColumnDef) []syntax.ColumnDef {
	columns := slices.Clone(sampled)
	for _, c := range v.Columns {
		declared, typed := declaredColumn(c)
		i := slices.IndexFunc(columns, func(s syntax.ColumnDef) bool { return s.Name.Text == c.Name })
		switch {
		case typed && i >= 0:
			columns[i] = declared
		case typed:
			columns = append(columns, declared)
		case i < 0:
			columns = append(columns, syntax.ColumnDef{Name: syntax.Name{Text: c.Name}, Type: types.Of(types.String)})
		}
	}
	return columns
}

// input returns the rows. The first call downloads them, and warns if they are incomplete or old.
func (v *jobView) input(ctx context.Context) (_ *Input, err error) {
	if v.rows != nil {
		return v.rows, nil
	}
	if v.file, err = os.CreateTemp("", "weir-view-"); err != nil {
		return nil, fmt.Errorf("view %s needs a temporary file; set TMPDIR: %w", v.Name, err)
	}
	os.Remove(v.file.Name()) // the open file stays readable, and not even a kill leaves it behind

	asOf, err := v.download(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading view %s: %w", v.Name, err)
	}
	if asOf.Incomplete != "" {
		v.warn(fmt.Sprintf("view %s may be incomplete: %s", v.Name, asOf.Incomplete))
	}
	if asOf.Age >= staleAge {
		v.warn(fmt.Sprintf("view %s is at checkpoint %d, which is %s old",
			v.Name, asOf.Checkpoint, asOf.Age.Round(time.Second)))
	}

	size, err := v.file.Seek(0, io.SeekCurrent)
	if err != nil {
		return nil, err
	}
	v.rows, err = ReadFile("view `"+v.Name+"`", io.NewSectionReader(v.file, 0, size), func(string) {})
	return v.rows, err
}

// download fills the file. It waits for as long as the instance loads the view.
func (v *jobView) download(ctx context.Context) (viewclient.AsOf, error) {
	for {
		asOf, err := v.client.Export(ctx, v.Name, v.file)
		if !hasReason(err, "loading") {
			return asOf, err
		}
		v.warn(err.Error())
		if err := sleep.For(ctx, time.Second); err != nil {
			return asOf, err
		}
	}
}
