-- The debt of each customer against its contract, and a summary for each account manager.
CREATE TABLE warnings (
  customer_id STRING, message STRING, owed DECIMAL(38,2), oldest DATE,
  PRIMARY KEY (customer_id) NOT ENFORCED
) WITH ($UPSERT);
CREATE TABLE portfolios (
  manager STRING, tier STRING, accounts BIGINT, at_risk BIGINT, owed DECIMAL(38,2), goods_cost DECIMAL(38,2),
  PRIMARY KEY (manager, tier) NOT ENFORCED
) WITH ($UPSERT);

CREATE VIEW unpaid AS
SELECT i.customer_id, i.status, i.amount, i.due_date, COALESCE(p.cost, 0) AS cost
FROM invoices AS i LEFT JOIN products AS p ON i.sku = p.sku
WHERE i.status IN ('OPEN', 'OVERDUE');

CREATE VIEW debts AS
SELECT customer_id, SUM(amount) AS owed, SUM(cost) AS goods_cost, MIN(due_date) AS oldest,
  COUNT(*) FILTER (WHERE status = 'OVERDUE') AS overdue
FROM unpaid GROUP BY customer_id;

CREATE VIEW accounts AS
SELECT d.*, c.name, c.tier, COALESCE(k.manager, 'nobody') AS manager,
  CASE
    WHEN k.credit_limit IS NULL THEN 1
    WHEN d.owed > 2 * k.credit_limit OR (d.overdue > 2 AND c.tier = 'basic') THEN 3
    WHEN d.owed > k.credit_limit OR (d.overdue > 0 AND k.terms = 'prepaid') THEN 2
    ELSE 0
  END AS risk
FROM debts AS d
JOIN customers AS c ON d.customer_id = c.customer_id
LEFT JOIN contracts AS k ON d.customer_id = k.customer_id;

EXECUTE STATEMENT SET BEGIN
INSERT INTO warnings
SELECT customer_id,
  CONCAT(REPEAT('!', risk), ' ', name, ' has ', CAST(overdue AS STRING), ' overdue invoices; tell ', manager),
  owed, oldest
FROM accounts WHERE risk >= 2;

INSERT INTO portfolios
SELECT manager, tier, COUNT(*), COUNT(*) FILTER (WHERE risk > 0), SUM(owed), SUM(goods_cost)
FROM accounts GROUP BY manager, tier;
END;
