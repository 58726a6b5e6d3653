-- A score for each payment from its order, a queue for reviews, and totals for each merchant.
CREATE TABLE reviews (payment_id STRING, card STRING, score INT, summary STRING) WITH ($APPEND);
CREATE TABLE merchants (
  merchant_id STRING, attempts BIGINT, suspects BIGINT, approved DECIMAL(38,2), worst INT,
  PRIMARY KEY (merchant_id) NOT ENFORCED
) WITH ($UPSERT);

CREATE VIEW attempts AS
SELECT p.payment_id, p.card_id, p.amount, p.currency, p.status, p.merchant.id AS merchant_id,
  p.merchant.country AS sold_in, o.shipping.country AS sent_to, o.currency AS priced_in, o.total, o.coupon, o.email,
  o.channel, CARDINALITY(o.items) AS articles
FROM payments AS p JOIN orders AS o
ON p.order_id = o.order_id AND p.pay_time BETWEEN o.order_time AND o.order_time + INTERVAL '1' MINUTE;

CREATE VIEW scored AS
SELECT *,
  CASE WHEN amount > 3 * total THEN 30 WHEN amount > total THEN 10 ELSE 0 END
    + CASE WHEN sold_in <> sent_to AND sent_to NOT IN ('US', 'DE', 'GB', 'FR') THEN 15 ELSE 0 END
    + CASE WHEN currency <> priced_in THEN 5 ELSE 0 END
    + CASE WHEN coupon LIKE 'VIP%' AND articles = 1 THEN 20 ELSE 0 END
    + CASE WHEN REGEXP_EXTRACT(LOWER(email), '@([a-z0-9]+)', 1) IN ('mail3', 'mail5') THEN 10 ELSE 0 END
    + CASE WHEN status = 'DECLINED' AND channel <> 'store' THEN 20 ELSE 0 END AS score
FROM attempts;

EXECUTE STATEMENT SET BEGIN
INSERT INTO reviews
SELECT payment_id, '****' || RIGHT(card_id, 4), score,
  CONCAT_WS(' ', LOWER(status), CAST(amount AS STRING), currency, 'from', sold_in, 'to', sent_to, coupon)
FROM scored WHERE score >= 50;

INSERT INTO merchants
SELECT merchant_id, COUNT(*), COUNT(*) FILTER (WHERE score >= 50),
  SUM(CASE WHEN status = 'APPROVED' THEN amount ELSE 0 END), MAX(score)
FROM scored GROUP BY merchant_id;
END;
