-- q1
SELECT auction, bidder, price * 0.908 AS euros, date_time, extra FROM bids

-- q2 flink
SELECT auction, price FROM bids WHERE mod(auction, 123) = 0

-- q3
SELECT name, city, state, a.id FROM people p JOIN auctions a ON seller = p.id
WHERE category = 10 AND state IN ('CA', 'ID', 'OR')

-- q4 flink
WITH sales AS (
  SELECT category, max(price) AS price FROM bids b JOIN auctions a ON id = auction
  WHERE b.date_time BETWEEN a.date_time AND expires GROUP BY id, category)
SELECT category, floor(avg(price)) AS price FROM sales GROUP BY category

-- q5 flink
WITH counts AS (
  SELECT auction, window_start, window_end, count(*) AS n
  FROM hop(bids, date_time, interval '2' second, interval '10' second) GROUP BY auction, window_start, window_end),
peaks AS (SELECT window_start, window_end, max(n) AS peak FROM counts GROUP BY window_start, window_end)
SELECT auction, n FROM counts c JOIN peaks p
  ON c.window_start = p.window_start AND c.window_end = p.window_end AND n = peak

-- q7
WITH ranked AS (
  SELECT *, rank() OVER (PARTITION BY window_end ORDER BY price DESC) AS place
  FROM tumble(bids, date_time, interval '10' second))
SELECT auction, bidder, price, date_time, extra FROM ranked WHERE place = 1

-- q8
WITH sellers AS (SELECT DISTINCT seller, window_start FROM tumble(auctions, date_time, interval '10' second))
SELECT id, name, p.window_start FROM tumble(people, date_time, interval '10' second) p
JOIN sellers s ON seller = id AND s.window_start = p.window_start

-- q9
SELECT DISTINCT ON (id) a.*, auction, bidder, price, b.date_time AS bid_time, b.extra AS bid_extra
FROM bids b JOIN auctions a ON id = auction
WHERE b.date_time BETWEEN a.date_time AND expires ORDER BY id, price DESC, b.date_time

-- q11
SELECT bidder, count(*), window_start, window_end FROM session(bids, date_time, interval '10' second, bidder)
GROUP BY bidder, window_start, window_end

-- q17 flink
SELECT auction, CAST(date_time AS date) AS bid_day, count(*) AS n,
  count(*) FILTER (WHERE price < 10000) AS low,
  count(*) FILTER (WHERE price BETWEEN 10000 AND 999999) AS middle,
  count(*) FILTER (WHERE price > 999999) AS high,
  min(price), max(price), floor(avg(price)), sum(price)
FROM bids GROUP BY auction, CAST(date_time AS date)

-- q18
SELECT DISTINCT ON (auction, bidder) * FROM bids ORDER BY auction, bidder, date_time DESC

-- q19 flink
WITH ranked AS (SELECT *, row_number() OVER (PARTITION BY auction ORDER BY price DESC, date_time) AS place FROM bids)
SELECT * FROM ranked WHERE place <= 10

-- q20 flink
SELECT b.*, item_name, description, initial_bid, reserve, a.date_time AS opened, expires, seller, category,
  a.extra AS auction_extra
FROM bids b JOIN auctions a ON id = auction WHERE category = 10
