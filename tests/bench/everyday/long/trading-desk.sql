-- Positions with fees, the exposure of each account, and the flow of each symbol by the minute.
CREATE TABLE exposures (
  account STRING, longs BIGINT, shorts BIGINT, gross DECIMAL(38,4), fees DECIMAL(38,4),
  PRIMARY KEY (account) NOT ENFORCED
) WITH ($UPSERT);
CREATE TABLE flows (
  window_start TIMESTAMP(3), symbol STRING, imbalance INT, turnover DECIMAL(38,4), spread DECIMAL(13,4)
) WITH ($APPEND);
CREATE TABLE blocks (trade_id STRING, report STRING) WITH ($APPEND);

CREATE VIEW valued AS
SELECT *, CASE side WHEN 'BUY' THEN 1 ELSE -1 END AS direction, CAST(price * quantity AS DECIMAL(16,4)) AS notional
FROM trades;

CREATE VIEW charged AS
SELECT *,
  CAST(CASE
    WHEN notional < 1000 THEN 1
    WHEN notional < 20000 THEN 1 + (notional - 1000) * 0.0008
    ELSE 16.2 + (notional - 20000) * 0.0003
  END + CASE WHEN side = 'SELL' THEN quantity * 0.0002 ELSE 0 END AS DECIMAL(16,4)) AS fee
FROM valued;

CREATE VIEW holdings AS
SELECT account, symbol, SUM(direction * quantity) AS shares, SUM(direction * notional) AS invested, SUM(fee) AS fees
FROM charged GROUP BY account, symbol;

EXECUTE STATEMENT SET BEGIN
INSERT INTO exposures
SELECT account, COUNT(*) FILTER (WHERE shares > 0), COUNT(*) FILTER (WHERE shares < 0), SUM(ABS(invested)), SUM(fees)
FROM holdings GROUP BY account;

INSERT INTO flows
SELECT window_start, symbol, SUM(direction * quantity), SUM(notional), MAX(price) - MIN(price)
FROM TABLE(TUMBLE(TABLE charged, DESCRIPTOR(trade_time), INTERVAL '1' MINUTE))
GROUP BY window_start, window_end, symbol;

INSERT INTO blocks
SELECT trade_id,
  CONCAT_WS('|', DATE_FORMAT(trade_time, 'yyyyMMdd-HH:mm:ss'), account, side, symbol, CAST(notional AS STRING))
FROM charged WHERE notional > 80000;
END;
