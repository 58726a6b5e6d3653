-- Columns from a JSON document inside a string.
CREATE TABLE results (
  id STRING, customer_id STRING, plan_name STRING, price DECIMAL(12,2), seats INT, origin STRING,
  discounted BOOLEAN, received STRING
) WITH ($APPEND);

INSERT INTO results
SELECT id, JSON_VALUE(payload, '$.customer.id'), JSON_VALUE(payload, '$.plan.name'),
  CAST(JSON_VALUE(payload, '$.plan.price') AS DECIMAL(12,2)), JSON_VALUE(payload, '$.seats' RETURNING INTEGER),
  JSON_VALUE(payload, '$.tags[0]'), JSON_EXISTS(payload, '$.discount'), FROM_UNIXTIME(received_ms / 1000)
FROM webhooks
WHERE kind LIKE 'subscription.%';
