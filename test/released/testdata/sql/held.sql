-- Results that are held back by bad rows after the first half of the input. The second half corrects those.
CREATE TABLE b (n int, k int PRIMARY KEY, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/b.csv', follow = true);

CREATE TABLE progress WITH (connector = 'file', path = 'out/progress.csv', changes = 'weights') AS
  SELECT coalesce(max(n), 0) AS n FROM b;

CREATE TABLE divided WITH (connector = 'file', path = 'out/divided.csv', changes = 'weights') AS
  SELECT k, 6000 / (n - 60) AS share FROM b;

CREATE MATERIALIZED VIEW repeated WITH (key = 'k') AS
  SELECT k % 3 AS k, sum(v) AS total FROM b GROUP BY 1
  UNION ALL SELECT 0, 0 FROM b WHERE n = 60;
