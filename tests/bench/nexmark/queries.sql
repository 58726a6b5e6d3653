-- The queries in Flink SQL. A heading gives the name and then the sink's primary key. The column ts is
-- the event time, and appended is the Kafka timestamp.

-- q0
SELECT auction, bidder, price, date_time, extra FROM bids;

-- q1
SELECT auction, bidder, 0.908 * price AS price, date_time, extra FROM bids;

-- q2
SELECT auction, price FROM bids WHERE MOD(auction, 123) = 0;

-- q3 id
SELECT p.name, p.city, p.state, a.id FROM auctions a JOIN persons p ON a.seller = p.id
WHERE a.category = 10 AND p.state IN ('OR', 'ID', 'CA');

-- q4 category
SELECT category, AVG(price) AS mean_price FROM (
  SELECT a.category, MAX(b.price) AS price
  FROM auctions a JOIN bids b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires
  GROUP BY a.id, a.category)
GROUP BY category;

-- q5
WITH counts AS (
  SELECT auction, COUNT(*) AS bids, window_start, window_end
  FROM TABLE(HOP(TABLE bids, DESCRIPTOR(ts), INTERVAL '2' SECOND, INTERVAL '10' SECOND))
  GROUP BY auction, window_start, window_end)
SELECT c.auction, c.bids, CAST(TIMESTAMPDIFF(SECOND, TIMESTAMP '1970-01-01 00:00:00', c.window_end) AS BIGINT) * 1000 AS window_end
FROM counts c JOIN (SELECT MAX(bids) AS most, window_start, window_end FROM counts GROUP BY window_start, window_end) m
  ON c.window_start = m.window_start AND c.window_end = m.window_end AND c.bids >= m.most;

-- q6 seller
SELECT seller, AVG(price) AS mean_price FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY seller ORDER BY expires DESC, id DESC) AS n FROM (
    SELECT a.id, a.seller, a.expires, MAX(b.price) AS price
    FROM auctions a JOIN bids b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires
    GROUP BY a.id, a.seller, a.expires))
WHERE n <= 10 GROUP BY seller;

-- q7
SELECT auction, bidder, price, date_time, extra FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY window_start, window_end ORDER BY price DESC) AS n
  FROM TABLE(TUMBLE(TABLE bids, DESCRIPTOR(ts), INTERVAL '10' SECOND)))
WHERE n = 1;

-- q8
SELECT p.id, p.name, CAST(TIMESTAMPDIFF(SECOND, TIMESTAMP '1970-01-01 00:00:00', p.window_start) AS BIGINT) * 1000 AS window_start
FROM (SELECT id, name, window_start, window_end FROM TABLE(TUMBLE(TABLE persons, DESCRIPTOR(ts), INTERVAL '10' SECOND))
  GROUP BY id, name, window_start, window_end) p
JOIN (SELECT seller, window_start, window_end FROM TABLE(TUMBLE(TABLE auctions, DESCRIPTOR(ts), INTERVAL '10' SECOND))
  GROUP BY seller, window_start, window_end) a
ON p.id = a.seller AND p.window_start = a.window_start AND p.window_end = a.window_end;

-- q9 auction
SELECT auction, bidder, price, channel, url, date_time, extra, item_name, description, initial_bid, reserve,
  auction_time, expires, seller, category, auction_extra FROM (
  SELECT b.auction, b.bidder, b.price, b.channel, b.url, b.date_time, b.extra, a.item_name, a.description, a.initial_bid,
    a.reserve, a.date_time AS auction_time, a.expires, a.seller, a.category, a.extra AS auction_extra,
    ROW_NUMBER() OVER (PARTITION BY b.auction ORDER BY b.price DESC, b.date_time) AS n
  FROM auctions a JOIN bids b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires)
WHERE n = 1;

-- q10
SELECT auction, bidder, price, date_time, extra, DATE_FORMAT(TO_TIMESTAMP_LTZ(date_time, 3), 'yyyy-MM-dd') AS `day`,
  DATE_FORMAT(TO_TIMESTAMP_LTZ(date_time, 3), 'HH:mm') AS `minute`
FROM bids;

-- q11
SELECT bidder, COUNT(*) AS bids, MIN(date_time) AS window_start, MAX(date_time) + 10000 AS window_end
FROM bids GROUP BY bidder, SESSION(ts, INTERVAL '10' SECOND);

-- q12
SELECT bidder, COUNT(*) AS bids, CAST(TIMESTAMPDIFF(SECOND, TIMESTAMP '1970-01-01 00:00:00', window_start) AS BIGINT) * 1000 AS window_start,
  CAST(TIMESTAMPDIFF(SECOND, TIMESTAMP '1970-01-01 00:00:00', window_end) AS BIGINT) * 1000 AS window_end
FROM TABLE(TUMBLE(TABLE bids, DESCRIPTOR(appended), INTERVAL '10' SECOND)) GROUP BY bidder, window_start, window_end;

-- q13
SELECT auction, bidder, price, date_time, label_of(MOD(auction, CAST(10000 AS BIGINT))) AS label FROM bids;

-- q14
SELECT auction, bidder, 0.908 * price AS price,
  CASE WHEN h >= 8 AND h <= 18 THEN 'day' WHEN h <= 6 OR h >= 20 THEN 'night' ELSE 'other' END AS time_of_day,
  date_time, extra, count_c(extra) AS letters_c
FROM (SELECT *, MOD(date_time / 3600000, 24) AS h FROM bids)
WHERE 0.908 * price > 1000000 AND 0.908 * price < 50000000;

-- q15 day
SELECT `day`,
  COUNT(*) AS bids,
  COUNT(*) FILTER (WHERE price < 10000) AS cheap_bids,
  COUNT(*) FILTER (WHERE price >= 10000 AND price < 1000000) AS middle_bids,
  COUNT(*) FILTER (WHERE price >= 1000000) AS dear_bids,
  COUNT(DISTINCT bidder) AS bidders,
  COUNT(DISTINCT bidder) FILTER (WHERE price < 10000) AS cheap_bidders,
  COUNT(DISTINCT bidder) FILTER (WHERE price >= 10000 AND price < 1000000) AS middle_bidders,
  COUNT(DISTINCT bidder) FILTER (WHERE price >= 1000000) AS dear_bidders,
  COUNT(DISTINCT auction) AS auctions,
  COUNT(DISTINCT auction) FILTER (WHERE price < 10000) AS cheap_auctions,
  COUNT(DISTINCT auction) FILTER (WHERE price >= 10000 AND price < 1000000) AS middle_auctions,
  COUNT(DISTINCT auction) FILTER (WHERE price >= 1000000) AS dear_auctions
FROM (SELECT *, DATE_FORMAT(TO_TIMESTAMP_LTZ(date_time, 3), 'yyyy-MM-dd') AS `day` FROM bids) GROUP BY `day`;

-- q16 channel day
SELECT channel, `day`, DATE_FORMAT(TO_TIMESTAMP_LTZ(MAX(date_time), 3), 'HH:mm') AS `minute`,
  COUNT(*) AS bids,
  COUNT(*) FILTER (WHERE price < 10000) AS cheap_bids,
  COUNT(*) FILTER (WHERE price >= 10000 AND price < 1000000) AS middle_bids,
  COUNT(*) FILTER (WHERE price >= 1000000) AS dear_bids,
  COUNT(DISTINCT bidder) AS bidders,
  COUNT(DISTINCT bidder) FILTER (WHERE price < 10000) AS cheap_bidders,
  COUNT(DISTINCT bidder) FILTER (WHERE price >= 10000 AND price < 1000000) AS middle_bidders,
  COUNT(DISTINCT bidder) FILTER (WHERE price >= 1000000) AS dear_bidders,
  COUNT(DISTINCT auction) AS auctions,
  COUNT(DISTINCT auction) FILTER (WHERE price < 10000) AS cheap_auctions,
  COUNT(DISTINCT auction) FILTER (WHERE price >= 10000 AND price < 1000000) AS middle_auctions,
  COUNT(DISTINCT auction) FILTER (WHERE price >= 1000000) AS dear_auctions
FROM (SELECT *, DATE_FORMAT(TO_TIMESTAMP_LTZ(date_time, 3), 'yyyy-MM-dd') AS `day` FROM bids) GROUP BY channel, `day`;

-- q17 auction day
SELECT auction, `day`,
  COUNT(*) AS bids,
  COUNT(*) FILTER (WHERE price < 10000) AS cheap_bids,
  COUNT(*) FILTER (WHERE price >= 10000 AND price < 1000000) AS middle_bids,
  COUNT(*) FILTER (WHERE price >= 1000000) AS dear_bids,
  MIN(price) AS min_price, MAX(price) AS max_price, AVG(price) AS mean_price, SUM(price) AS sum_price
FROM (SELECT *, DATE_FORMAT(TO_TIMESTAMP_LTZ(date_time, 3), 'yyyy-MM-dd') AS `day` FROM bids) GROUP BY auction, `day`;

-- q18 bidder auction
SELECT auction, bidder, price, channel, url, date_time, extra FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY bidder, auction ORDER BY ts DESC) AS n FROM bids)
WHERE n = 1;

-- q19 auction rank
SELECT auction, bidder, price, channel, url, date_time, extra, `rank` FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY auction ORDER BY price DESC) AS `rank` FROM bids)
WHERE `rank` <= 10;

-- q20
SELECT b.auction, b.bidder, b.price, b.channel, b.url, b.date_time, b.extra, a.item_name, a.description, a.initial_bid,
    a.reserve, a.date_time AS auction_time, a.expires, a.seller, a.category, a.extra AS auction_extra
FROM bids b JOIN auctions a ON b.auction = a.id WHERE a.category = 10;

-- q21
SELECT * FROM (
  SELECT auction, bidder, price, channel,
    CASE LOWER(channel) WHEN 'apple' THEN '0' WHEN 'google' THEN '1' WHEN 'facebook' THEN '2' WHEN 'baidu' THEN '3'
      ELSE REGEXP_EXTRACT(url, '(&|^)channel_id=([^&]*)', 2) END AS channel_id
  FROM bids)
WHERE channel_id IS NOT NULL;

-- q22
SELECT auction, bidder, price, channel, SPLIT_INDEX(url, '/', 3) AS dir1, SPLIT_INDEX(url, '/', 4) AS dir2,
  SPLIT_INDEX(url, '/', 5) AS dir3
FROM bids;

-- q23
SELECT b.bidder, b.price, b.channel, b.url, b.extra, p.id AS person_id, p.name, p.email, p.credit_card, p.city, p.state,
    p.extra AS person_extra, a.item_name, a.description, a.initial_bid, a.reserve, a.date_time AS auction_time, a.expires,
    a.seller, a.category, a.extra AS auction_extra
FROM persons p JOIN auctions a ON p.id = a.seller JOIN bids b ON b.bidder = a.seller;
