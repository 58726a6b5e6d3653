package sqlsink

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
)

// A topic can appear under a known name with a new ID for two reasons. It was deleted and created
// again, which loses records. Or it belongs to another Kafka cluster that feeds the same table, and
// then needs offsets of its own. The table weir_clusters tells the two apart: it has the cluster of
// each topic ID.

// clustersName returns the name of weir_clusters in the schema of a sink's table. That table is
// optional, so that a user without privileges for it can still write.
func clustersName(of sqltable.Name) sqltable.Name {
	return sqltable.Name{Schema: of.Schema, Table: sqltable.ClustersTable}
}

// SetOrigin implements destination.OriginAware.
func (s *Sink) SetOrigin(o destination.Origin) { s.origin = o }

// recordCluster stores the cluster of a topic, and reports whether weir_clusters can be used. It
// cannot if the ID of the cluster or of the topic is unknown, or if the user lacks the privileges.
// Missing privileges cause only a warning, unless the sink has several_clusters, which needs the
// table.
func (s *Sink) recordCluster(ctx context.Context, c *conn, t *table, topic record.TopicID) (bool, error) {
	if s.origin.Cluster == "" || topic.IsZero() {
		return false, nil
	}

	name := clustersName(t.name)
	err := definer{c, s.logger}.ensureTable(ctx, name, s.dialect.clustersColumns)
	if err == nil { // checks the privilege to read
		_, err = c.query(ctx, "SELECT * FROM "+name.String()+" LIMIT 0")
	}
	if err == nil {
		_, err = c.query(ctx, "INSERT INTO "+name.String()+` (topic_id, cluster_id, ledger_id)
			VALUES ($1, $2, $3) `+s.dialect.keepExisting, topic, s.origin.Cluster, s.origin.Ledger)
	}

	switch {
	case err == nil:
		return true, nil
	case s.dialect.classify(err) != denied || s.target.SeveralClusters:
		return false, fmt.Errorf("access %s: %w", name, err)
	}

	s.lackingClusters.Do(func() {
		s.logger.Warn("a topic of the same name in another Kafka cluster would be taken for a recreated one; "+
			"create the table, and grant SELECT and INSERT on it, in MySQL also UPDATE",
			"table", name.String(), "error", err)
	})
	return false, nil
}

// ofTopic returns the WHERE clause for the offsets of the topics called $3 in all clusters. Those of
// the first cluster to write the table are stored under TOPIC, and the others under TOPIC@TOPIC_ID.
// No name in Kafka has an @.
func (o offsets) ofTopic() string {
	return o.ofTable() + " AND " + o.conn.dialect().topicName + " = $3" + onlyCursors
}

// knownTopic returns the name under which the topic of p has offsets, or "".
func (o offsets) knownTopic(ctx context.Context, p record.Position) (string, error) {
	rows, err := o.query(ctx, "SELECT min(topic) FROM "+o.name()+o.ofTopic()+" AND topic_id = $4", p.Topic, p.TopicID)
	if err != nil {
		return "", err
	}
	return rows[0][0], nil
}

// chooseTopic returns the name under which to store the offsets of a topic whose ID is not in
// weir_offsets. If it returns a name that has offsets already, the caller of Resume sees their old
// topic ID, and reports a recreated topic.
//
// An earlier topic of the same name is the job's own if it has the same cluster and the same
// ledger, which is the job's commit-log topic. The cluster ID alone is not enough, because clusters
// that start from one image can share it. If the earlier topic is not the job's own, chooseTopic
// fails unless several_clusters or --accept-loss is given.
func (s *Sink) chooseTopic(ctx context.Context, o offsets, p record.Position) (string, error) {
	rows, err := o.query(ctx, `SELECT topic, cluster_id, (cluster_id, ledger_id) = ($4, $5) AS own
		FROM `+o.name()+" JOIN "+clustersName(o.of).String()+
		" USING (topic_id)"+o.ofTopic()+" ORDER BY own DESC, cluster_id = $4 DESC, topic LIMIT 1",
		p.Topic, s.origin.Cluster, s.origin.Ledger)
	if err != nil || len(rows) == 0 {
		return p.Topic, err
	}

	name, cluster := rows[0][0], rows[0][1]
	switch {
	case isTrue(rows[0][2]): // the column own
		return name, nil
	case s.target.SeveralClusters:
		return p.Topic + "@" + p.TopicID.String(), nil
	case s.origin.AcceptsLoss: // the job has moved, or its ledger was recreated too
		return name, nil
	}
	return "", fmt.Errorf("table %s has the records of a topic %s of another job or Kafka cluster (cluster ID %s); "+
		"if this topic has other records, set %[7]s.several_clusters: true to add them; "+
		"if it replaces that topic, which no job writes any more, restart with --accept-loss=%[8]s; "+
		"if it is a copy, empty the table and run: DELETE FROM %[4]s WHERE table_name = %s AND topic = %s",
		o.of, p.Topic, cluster, o.shownName(), o.literal(o.of.Table), o.literal(name), s.dialect.section,
		consent.Replaced(p.Topic, p.TopicID))
}
