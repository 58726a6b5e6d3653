-- Totals over the last version of each shipment.
CREATE TABLE results (
  warehouse STRING, status STRING, parcels BIGINT, freight DECIMAL(38,2),
  PRIMARY KEY (warehouse, status) NOT ENFORCED
) WITH ($UPSERT);

CREATE VIEW latest AS
SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY shipment_id ORDER BY updated_at DESC) AS rn FROM shipments)
WHERE rn = 1;

INSERT INTO results
SELECT warehouse, status, COUNT(*), SUM(freight) FROM latest GROUP BY warehouse, status;
