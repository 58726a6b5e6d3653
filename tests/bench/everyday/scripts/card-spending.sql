-- Each payment with the total of its card over two minutes.
CREATE TABLE results (
  payment_id STRING, card_id STRING, pay_time TIMESTAMP(3), spent DECIMAL(38,2), uses BIGINT
) WITH ($APPEND);

INSERT INTO results
SELECT payment_id, card_id, pay_time, SUM(amount) OVER w, COUNT(*) OVER w
FROM payments
WINDOW w AS (PARTITION BY card_id ORDER BY pay_time RANGE BETWEEN INTERVAL '2' MINUTE PRECEDING AND CURRENT ROW);
