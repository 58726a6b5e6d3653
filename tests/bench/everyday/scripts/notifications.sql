-- One stream of messages about declined payments and delayed shipments.
CREATE TABLE results (
  order_id STRING, kind STRING, details STRING, happened_at TIMESTAMP(3)
) WITH ($APPEND);

INSERT INTO results
SELECT order_id, 'payment_declined', JSON_OBJECT('card' VALUE RIGHT(card_id, 4), 'amount' VALUE CAST(amount AS STRING)),
  pay_time
FROM payments WHERE status = 'DECLINED'
UNION ALL
SELECT order_id, 'shipment_delayed', JSON_OBJECT('tracking' VALUE tracking_code, 'attempts' VALUE attempts), updated_at
FROM shipments WHERE status = 'DELAYED';
