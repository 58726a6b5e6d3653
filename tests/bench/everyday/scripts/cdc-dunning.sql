-- The overdue invoices, each with the customer's address and account manager.
CREATE TABLE results (
  invoice_id STRING, amount DECIMAL(12,2), due_date DATE, email STRING, manager STRING, terms STRING,
  PRIMARY KEY (invoice_id) NOT ENFORCED
) WITH ($UPSERT);

INSERT INTO results
SELECT i.invoice_id, i.amount, i.due_date, c.email, k.manager, k.terms
FROM invoices AS i
JOIN customers AS c ON i.customer_id = c.customer_id
LEFT JOIN contracts AS k ON c.customer_id = k.customer_id
WHERE i.status = 'OVERDUE' AND i.amount > 20;
