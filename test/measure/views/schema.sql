-- The variable orders is the number of orders. A customer has 20 on average, spread over a year.
CREATE TABLE customers (id int PRIMARY KEY, name text NOT NULL, region text NOT NULL);
CREATE TABLE orders (
  id bigint, customer int NOT NULL, day date NOT NULL, status text NOT NULL, amount numeric(10, 2) NOT NULL
);
SELECT setseed(0);
INSERT INTO customers SELECT i, 'customer ' || i, 'region ' || i % 20 FROM generate_series(1, :orders / 20) i;
INSERT INTO orders
  SELECT i, 1 + floor(random() * (:orders / 20)), date '2025-01-01' + (i::bigint * 365 / :orders)::int,
    CASE WHEN random() < 0.9 THEN 'paid' ELSE 'open' END, random() * 500
  FROM generate_series(0, :orders - 1) i;
ALTER TABLE orders ADD PRIMARY KEY (id);
VACUUM ANALYZE customers, orders;

CREATE MATERIALIZED VIEW by_day AS
  SELECT day, region, count(*) AS orders, sum(amount) AS revenue
  FROM orders o JOIN customers c ON c.id = o.customer WHERE status = 'paid' GROUP BY day, region
  WITH NO DATA;
CREATE MATERIALIZED VIEW by_customer AS
  SELECT c.id, name, count(o.id) AS orders, sum(amount) AS revenue, max(day) AS latest
  FROM customers c LEFT JOIN orders o ON c.id = o.customer GROUP BY c.id
  WITH NO DATA;
CREATE UNIQUE INDEX ON by_day (day, region);
CREATE UNIQUE INDEX ON by_customer (id);
