package mydial

import (
	"cmp"
	"context"
	"database/sql"
)

// Query runs one statement and returns its rows as text. NULL is "".
func (c *Conn) Query(ctx context.Context, statement string, args ...any) (all [][]string, _ error) {
	rows, err := c.QueryContext(ctx, statement, args...)
	if err != nil {
		return nil, err
	}
	err = EachRow(ctx, c, rows, func(values []sql.NullString) error {
		texts := make([]string, len(values))
		for i, value := range values {
			texts[i] = value.String
		}
		all = append(all, texts)
		return nil
	})
	return all, cmp.Or(err, rows.Err())
}

// EachRow visits the rows of a query on c, and closes them. The slice is valid during one visit. An
// error of visit or the end of ctx ends the session, because the driver would otherwise read all
// remaining rows without a deadline.
func EachRow[T any](ctx context.Context, c *Conn, rows *sql.Rows, visit func([]T) error) error {
	stop := context.AfterFunc(ctx, c.cut)
	defer stop()
	defer rows.Close()

	names, err := rows.Columns()
	if err != nil {
		return err
	}
	values, targets := make([]T, len(names)), make([]any, len(names))
	for i := range values {
		targets[i] = &values[i]
	}

	for rows.Next() {
		err := rows.Scan(targets...)
		if err == nil {
			err = visit(values)
		}
		if err != nil {
			c.cut()
			return err
		}
	}
	return rows.Err()
}
