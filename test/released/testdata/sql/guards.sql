-- Expressions that would fail for v = 0, behind conditions that keep such rows from them. The stored text of each query
-- repeats its condition in the aggregate's argument or in the subquery.
CREATE TABLE a (n int, k int, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/a.csv', follow = true);
CREATE TABLE b (n int, k int PRIMARY KEY, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/b.csv', follow = true);

CREATE TABLE progress WITH (connector = 'file', path = 'out/progress.csv', changes = 'weights') AS
  SELECT least((SELECT coalesce(max(n), 0) FROM a), (SELECT coalesce(max(n), 0) FROM b)) AS n;

CREATE TABLE filtered WITH (connector = 'file', path = 'out/filtered.csv', changes = 'weights') AS
  SELECT k, count(*), sum(60 / v) FILTER (WHERE v <> 0) FROM a GROUP BY k;

CREATE TABLE ordered WITH (connector = 'file', path = 'out/ordered.csv', changes = 'weights') AS
  SELECT string_agg(k::text, ' ' ORDER BY 60 / v, k) FILTER (WHERE v <> 0) FROM b;

CREATE TABLE framed WITH (connector = 'file', path = 'out/framed.csv', changes = 'weights') AS
  SELECT k, sum(60 / v) FILTER (WHERE v <> 0) OVER (PARTITION BY k % 3) FROM b;

CREATE TABLE chosen WITH (connector = 'file', path = 'out/chosen.csv', changes = 'weights') AS
  SELECT n, CASE WHEN v = 0 THEN -1 ELSE (SELECT b.v FROM b WHERE b.k = 20 / a.v) END AS found FROM a;

CREATE TABLE either WITH (connector = 'file', path = 'out/either.csv', changes = 'weights') AS
  SELECT n FROM a WHERE v = 0 OR EXISTS (SELECT FROM b WHERE b.v = 60 / a.v);
