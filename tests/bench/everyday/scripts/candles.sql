-- The prices and the volume of each symbol for each minute, in the older syntax for windows.
CREATE TABLE results (
  symbol STRING, window_start TIMESTAMP(3), opening DECIMAL(12,4), high DECIMAL(12,4), low DECIMAL(12,4),
  closing DECIMAL(12,4), volume BIGINT, mean_price DECIMAL(38,6)
) WITH ($APPEND);

INSERT INTO results
SELECT symbol, TUMBLE_START(trade_time, INTERVAL '1' MINUTE), FIRST_VALUE(price), MAX(price), MIN(price),
  LAST_VALUE(price), SUM(quantity), SUM(price * quantity) / SUM(quantity)
FROM trades
GROUP BY symbol, TUMBLE(trade_time, INTERVAL '1' MINUTE);
