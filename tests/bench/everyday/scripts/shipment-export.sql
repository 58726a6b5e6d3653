-- A wide row with cleaned and derived columns.
CREATE TABLE results (
  shipment_id STRING, order_id STRING, tracking_code STRING, carrier STRING, service STRING, status STRING,
  warehouse STRING, recipient STRING, address STRING, phone STRING, abroad BOOLEAN, weight_kg DECIMAL(8,2),
  volume INT, pieces INT, charge DECIMAL(13,2), insured_value DECIMAL(12,2), special BOOLEAN, latitude DOUBLE,
  longitude DOUBLE, note STRING, promised_date DATE, overdue BOOLEAN, age_hours INT, updated_at TIMESTAMP(3)
) WITH ($APPEND);

INSERT INTO results
SELECT shipment_id, order_id, tracking_code, UPPER(carrier), service, REPLACE(LOWER(status), '_', ' '), warehouse,
  recipient_name, CONCAT_WS(', ', recipient_street, recipient_zip, recipient_city, recipient_country),
  REGEXP_REPLACE(recipient_phone, '[^0-9]', ''), sender_country <> recipient_country, weight_kg,
  length_cm * width_cm * height_cm, pieces, freight + COALESCE(surcharge, 0), insured_value, fragile OR needs_signature,
  latitude, longitude, TRIM(note), promised_date, CAST(updated_at AS DATE) > promised_date,
  TIMESTAMPDIFF(HOUR, created_at, updated_at), updated_at
FROM shipments;
