-- A count for each of many visitors.
CREATE TABLE results (visitor STRING, pages BIGINT, PRIMARY KEY (visitor) NOT ENFORCED) WITH ($UPSERT);

INSERT INTO results
SELECT visitor, COUNT(*) FROM visits GROUP BY visitor;
