-- The ten largest trades of each symbol.
CREATE TABLE results (
  trade_id STRING, symbol STRING, account STRING, worth DECIMAL(23,4), place BIGINT,
  PRIMARY KEY (symbol, place) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT trade_id, symbol, account, worth, place
FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY symbol ORDER BY worth DESC, trade_id) AS place
  FROM (SELECT trade_id, symbol, account, price * quantity AS worth FROM trades)
)
WHERE place <= 10;
