-- Small payments that a large one follows.
CREATE TABLE results (
  card_id STRING, first_time TIMESTAMP(3), probes BIGINT, payment_id STRING, amount DECIMAL(12,2)
) WITH ($APPEND);

INSERT INTO results
SELECT card_id, first_time, probes, big_id, big_amount
FROM payments MATCH_RECOGNIZE (
  PARTITION BY card_id ORDER BY pay_time
  MEASURES FIRST(S.pay_time) AS first_time, COUNT(S.amount) AS probes, B.payment_id AS big_id, B.amount AS big_amount
  ONE ROW PER MATCH AFTER MATCH SKIP PAST LAST ROW
  PATTERN (S+ B) WITHIN INTERVAL '5' MINUTE
  DEFINE S AS S.amount < 20, B AS B.amount > 300
);
