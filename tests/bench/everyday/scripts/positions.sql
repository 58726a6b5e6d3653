-- The shares and the cash flow of each account and symbol.
CREATE TABLE results (
  account STRING, symbol STRING, shares BIGINT, cash DECIMAL(38,4), last_trade TIMESTAMP(3),
  PRIMARY KEY (account, symbol) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT account, symbol, SUM(IF(side = 'BUY', quantity, -quantity)),
  SUM(CASE side WHEN 'BUY' THEN -price * quantity ELSE price * quantity END), MAX(trade_time)
FROM trades
GROUP BY account, symbol;
