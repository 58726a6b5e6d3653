-- The five pages with the most events in each country.
CREATE TABLE results (
  country STRING, place BIGINT, pathname STRING, hits BIGINT,
  PRIMARY KEY (country, place) NOT ENFORCED
) WITH ($UPSERT);

CREATE VIEW page_hits AS
SELECT c.context.geo.country AS country, c.page.pathname AS pathname, COUNT(*) AS hits
FROM clicks AS c
GROUP BY c.context.geo.country, c.page.pathname;

INSERT INTO results
SELECT country, place, pathname, hits
FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY country ORDER BY hits DESC, pathname) AS place FROM page_hits)
WHERE place <= 5;
