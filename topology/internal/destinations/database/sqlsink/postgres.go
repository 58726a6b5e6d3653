package sqlsink

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/internal/remote/postgres/pgdial"
)

// The next three constants define tables that persist in users' databases, so they are stored
// formats.

// pgOffsetsColumns has the columns of weir_offsets. relation identifies the sink's table, and tells
// it from an earlier table of the same name. It is a regclass because that, unlike an oid, survives
// pg_dump. partitions is the topic's partition count at the last write.
const pgOffsetsColumns = `table_name text NOT NULL, topic text NOT NULL, partition integer NOT NULL,
	next_offset bigint NOT NULL CHECK (next_offset >= 0), leader_epoch integer NOT NULL, topic_id text NOT NULL,
	relation regclass NOT NULL, partitions integer NOT NULL, PRIMARY KEY (table_name, topic, partition)`

// pgRejectsColumns has the columns of the table of rejects. Keys and values are bytea, which takes
// any record.
const pgRejectsColumns = `table_name text NOT NULL, topic text NOT NULL, partition integer NOT NULL,
	record_offset bigint NOT NULL, error text NOT NULL, key bytea, value bytea,
	rejected_at timestamptz NOT NULL DEFAULT now()`

// pgClustersColumns has the columns of weir_clusters, which records the Kafka cluster of each topic
// ID.
const pgClustersColumns = `topic_id text NOT NULL, cluster_id text NOT NULL, ledger_id text NOT NULL,
	PRIMARY KEY (topic_id, cluster_id, ledger_id)`

// pgPageQuery is the dialect.pageQuery of PostgreSQL; rejectStore.page lists its columns. The table
// of rejects has no primary key, so its rows are identified by their ctid.
const pgPageQuery = `SELECT partition, record_offset, encode(sha256(value), 'hex'), key IS NOT NULL, encode(key, 'hex'),
	array_agg(ctid) FROM %s` + rejectsOfPage + ` GROUP BY 1, 2, 3, key ORDER BY 1, 2`

// Postgres returns a Sink for a table in PostgreSQL. It does no I/O.
func Postgres(url postgres.URL, target *sqltable.Spec, env destination.Env) *Sink {
	return newSink(pgDialect, url.Reveal(), target, env, func(ctx context.Context, rows *batch) (session, error) {
		pg, err := pgdial.Connect(ctx, url, target.Timeout, func(config *pgconn.Config) {
			config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
		})
		if err != nil {
			return nil, err
		}
		return &pgSession{pg: pg, timeout: target.Timeout, batch: rows}, nil
	})
}

var pgDialect = &dialect{
	label: "PostgreSQL", section: "postgres",
	roundsToFloats: true,
	offsetsColumns: pgOffsetsColumns, rejectsColumns: pgRejectsColumns, clustersColumns: pgClustersColumns,
	hasRelation: true,

	topicName:    "split_part(topic, '@', 1)",
	keepExisting: "ON CONFLICT DO NOTHING",
	addColumn:    "ADD COLUMN IF NOT EXISTS",
	pageQuery:    pgPageQuery,
	amongRejects: "ctid = ANY ($1::tid[])",
	hexValue:     "encode(value, 'hex')",

	deferChecks:       "; SET CONSTRAINTS ALL DEFERRED",
	orDeferrable:      ", or make the constraint DEFERRABLE",
	constraintQueries: []string{pgConstraintsQuery},

	quote: postgres.Quote, quoteUser: postgres.Quote, literal: pgLiteral, classify: classifyPG,
	columnType: func(field *schema.Type, _ int) string { return pgType(field) },
}

// pgLiteral quotes a text. With the prefix E, a backslash is an escape whatever the session's
// settings are.
func pgLiteral(text string) string {
	if strings.Contains(text, `\`) {
		return "E" + escapedLiteral(text)
	}
	return escapedLiteral(text)
}
