-- Revenue over four tables, whose rows change at random.
CREATE TABLE results (
  region STRING, country STRING, cents BIGINT,
  PRIMARY KEY (region, country) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT region, country, SUM(cents)
FROM purchases AS p
JOIN buyers AS b ON b.id = p.buyer
JOIN articles AS a ON a.id = p.article
JOIN makers AS m ON m.id = a.maker
WHERE status <> 'cancelled'
GROUP BY region, country;
