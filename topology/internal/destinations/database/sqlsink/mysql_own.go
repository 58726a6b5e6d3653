package sqlsink

import (
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/remote/mysql"
	"github.com/weirstream/weir/internal/remote/mysql/mydial"
)

// This file has the user's SQL for MySQL and MariaDB; see own.go.

// myWrongXAState is the error of a statement that would end an XA transaction.
const myWrongXAState = 1399

// myParameterType returns the name and the scale of the type that a field's parameter has. The server
// does not tell the types of parameters, so the field alone decides.
func myParameterType(field *schema.Type) (name, scale string) {
	switch field.Kind {
	case schema.Bool, schema.Int:
		return "bigint", ""
	case schema.Float, schema.Bytes, schema.Date:
		return myTypes[field.Kind], ""
	case schema.Decimal:
		if field.Precision == 0 {
			return "decimal", strconv.Itoa(myMaxScale)
		}
		return "decimal", strconv.Itoa(min(max(field.Scale, 0), myMaxScale))
	case schema.Timestamp, schema.LocalTimestamp:
		return "datetime", strconv.Itoa(maxTimeScale)
	case schema.Time:
		return "time", strconv.Itoa(maxTimeScale)
	}
	if field.Verbatim {
		return "json", ""
	}
	return "longtext", ""
}

// describeStatement implements catalog. Decimals and times are sent as text, so each gets a cast. The
// server would otherwise compute with a decimal as with a double.
func (c *mySession) describeStatement(ctx context.Context, t *table) error {
	next := 0
	t.own.sql = t.target.Statement.Text.Render(func(p sqltable.Piece) string {
		field := t.fieldType(p.Name)
		name, scale := myParameterType(field)
		my := &myCodec{name: name, length: math.MaxUint32, zone: c.zone, field: field.Kind}
		if name == "longtext" {
			my.collation = "utf8mb4_bin"
		}
		t.columns[next].columnType = my.columnType(name, scale)
		next++

		switch name {
		case "decimal":
			return "CAST(? AS DECIMAL(65, " + scale + "))"
		case "datetime", "time":
			return "CAST(? AS " + name + "(" + scale + "))"
		case "date":
			return "CAST(? AS date)"
		}
		return "?"
	})
	_, err := c.prepareWith(ctx, "", t.own.sql)
	return err
}

// myUpdate returns the assignments of Spec.Update, which follow keyGuard. MySQL has no WHERE for them,
// and each sees the values that earlier ones have set. So the first keeps the result of the condition
// in a variable.
func myUpdate(t *table) string {
	columns, values, condition := t.bindUpdate(mysql.Quote, func(column string, isStored bool) string {
		if isStored {
			return column
		}
		return "VALUES(" + column + ")"
	})

	var b strings.Builder
	holds := "@weir_updates := ((" + condition + ") IS TRUE)"
	for i, column := range columns {
		value := values[i]
		if condition != "" {
			value, holds = fmt.Sprintf("IF(%s, %s, %s)", holds, value, column), "@weir_updates"
		}
		fmt.Fprintf(&b, ", %s = %s", column, value)
	}
	return b.String()
}

// callsProcedure reports whether the sink's statement is a CALL.
func (t *table) callsProcedure() bool { return t.own != nil && t.target.Statement.Verb == "CALL" }

// transactInXA runs body in an XA transaction with one phase. In an ordinary one, a COMMIT in a procedure
// would store the offset after the batch, while most of its records are yet to be applied. In this one,
// the server refuses that COMMIT.
func (c *mySession) transactInXA(ctx context.Context, body func() error) error {
	id := " 'weir." + rand.Text() + "'"
	if err := c.exec(ctx, "XA START"+id); err != nil {
		return err
	}

	err := body()
	if mydial.Number(err) == myWrongXAState {
		err = fmt.Errorf("%w; the procedure runs in the sink's transaction, so remove its START TRANSACTION, "+
			"COMMIT, ROLLBACK and DDL", err)
	}
	if ended := c.exec(ctx, "XA END"+id); err == nil { // after a deadlock, XA END fails too
		err = ended
	}
	if err == nil {
		err = c.exec(ctx, "XA COMMIT"+id+" ONE PHASE")
	}
	if err != nil {
		c.release(ctx, "XA ROLLBACK"+id)
	}
	return err
}
