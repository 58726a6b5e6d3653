CREATE TABLE edits (
  op STRING,
  id INT,
  v INT,
  ts TIMESTAMP(3),
  WATERMARK FOR ts AS ts
)
