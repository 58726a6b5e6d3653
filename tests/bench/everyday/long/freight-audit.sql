-- The last version of each shipment against a tariff, with disputes and a scorecard of the carriers.
CREATE TABLE disputes (
  shipment_id STRING, subject STRING, excess DECIMAL(14,2),
  PRIMARY KEY (shipment_id) NOT ENFORCED
) WITH ($UPSERT);
CREATE TABLE scorecards (
  carrier STRING, warehouse STRING, parcels BIGINT, troubled BIGINT, charged DECIMAL(38,2), tariff DECIMAL(38,2),
  PRIMARY KEY (carrier, warehouse) NOT ENFORCED
) WITH ($UPSERT);

CREATE VIEW latest AS
SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY shipment_id ORDER BY updated_at DESC) AS n FROM shipments)
WHERE n = 1;

CREATE VIEW weighed AS
SELECT *, GREATEST(CAST(CEIL(weight_kg) AS INT), length_cm * width_cm * height_cm / 5000) AS billable_kg,
  freight + COALESCE(surcharge, 0) AS charged
FROM latest;

CREATE VIEW audited AS
SELECT *,
  CAST(billable_kg * CASE WHEN sender_country = recipient_country THEN 0.60 ELSE 1.10 END
    * CASE service WHEN 'express' THEN 1.5 ELSE 1.0 END
    + 2.50 * pieces + CASE WHEN fragile THEN 4 ELSE 0 END + CASE WHEN needs_signature THEN 2 ELSE 0 END
    + CASE WHEN insured_value > 500 THEN insured_value * 0.004 ELSE 0 END AS DECIMAL(12,2)) AS tariff
FROM weighed;

EXECUTE STATEMENT SET BEGIN
INSERT INTO disputes
SELECT shipment_id, CONCAT(UPPER(carrier), ' ', tracking_code, ': ', CAST(billable_kg AS STRING), ' kg'),
  charged - tariff
FROM audited WHERE status = 'DELIVERED' AND charged > 1.25 * tariff;

INSERT INTO scorecards
SELECT carrier, warehouse, COUNT(*), COUNT(*) FILTER (WHERE status IN ('DELAYED', 'RETURNED') OR attempts > 1),
  SUM(charged), SUM(tariff)
FROM audited GROUP BY carrier, warehouse;
END;
