-- Revenue by the current country and tier of the customer.
CREATE TABLE results (
  country STRING, tier STRING, billed BIGINT, revenue DECIMAL(38,2),
  PRIMARY KEY (country, tier) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT c.country, c.tier, COUNT(*), SUM(i.amount)
FROM invoices AS i JOIN customers AS c ON i.customer_id = c.customer_id
WHERE i.status <> 'VOID'
GROUP BY c.country, c.tier;
