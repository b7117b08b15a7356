-- The steps of planner 2, the clock, declared types, and a table with inferred columns.
SET planner = 2;
CREATE TYPE level AS ENUM ('low', 'mid', 'high');
CREATE TYPE inet;

CREATE TABLE a () WITH (connector = 'file', path = 'in/a.csv', follow = true);
CREATE TABLE b (n int, k int PRIMARY KEY, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/b.csv', follow = true);

CREATE MATERIALIZED VIEW served AS SELECT DISTINCT ON (k / 3) k / 3 AS third, v FROM b ORDER BY k / 3, n;

CREATE TABLE progress WITH (connector = 'file', path = 'out/progress.csv', changes = 'weights') AS
  SELECT least((SELECT coalesce(max(n), 0) FROM a), (SELECT coalesce(max(n), 0) FROM b)) AS n;

CREATE TABLE by_key WITH (connector = 'file', path = 'out/by_key.csv', changes = 'weights') AS
  SELECT a.n, b.v FROM a LEFT JOIN b USING (k);

CREATE TABLE full_join WITH (connector = 'file', path = 'out/full_join.csv', changes = 'weights') AS
  SELECT a.n, b.k FROM a FULL JOIN b ON a.v = b.v AND a.n < b.n;

CREATE TABLE eager WITH (connector = 'file', path = 'out/eager.csv', changes = 'weights') AS
  SELECT y.k, y.v, count(x.n), sum(x.n), max(x.at) FROM b y LEFT JOIN b x ON x.v = y.k GROUP BY y.k, y.v;

CREATE TABLE rolled_up WITH (connector = 'file', path = 'out/rolled_up.csv', changes = 'weights') AS
  SELECT v % 3 AS rest, count(DISTINCT v), min(v), max(v::text), json_agg(k ORDER BY k) FROM b GROUP BY ROLLUP (1);

CREATE TABLE above WITH (connector = 'file', path = 'out/above.csv', changes = 'weights') AS
  SELECT n FROM b WHERE v > (SELECT avg(v) FROM b);

CREATE TABLE correlated WITH (connector = 'file', path = 'out/correlated.csv', changes = 'weights') AS
  SELECT k, ARRAY(SELECT n FROM a WHERE a.k < b.k ORDER BY v, n LIMIT 2) AS least FROM b;

CREATE TABLE ranked WITH (connector = 'file', path = 'out/ranked.csv', changes = 'weights') AS
  SELECT * FROM (SELECT k, n, row_number() OVER (PARTITION BY k ORDER BY v DESC, n) AS place FROM a) r WHERE place <= 2;

CREATE TABLE running WITH (connector = 'file', path = 'out/running.csv', changes = 'weights') AS
  SELECT k, sum(v) OVER w, lead(v) OVER w FROM b WINDOW w AS (PARTITION BY k % 2 ORDER BY k);

CREATE TABLE past WITH (connector = 'file', path = 'out/past.csv', changes = 'weights') AS
  SELECT k, v FROM b WHERE at + v % 2 * interval '200 years' < now();

CREATE TABLE typed WITH (connector = 'file', path = 'out/typed.csv', changes = 'weights') AS
  SELECT k, max(e), min(c), min(p) AS p, min(t) AS t, count(DISTINCT l) AS l, count(DISTINCT i) AS i, json_agg(x ORDER BY n)
  FROM (
    SELECT n, k, (ARRAY['low', 'mid', 'high'])[v::int % 3 + 1]::level AS e, ('Name' || v)::citext AS c,
      v::char(4) AS p, at::time AS t, ('top.' || v)::ltree AS l, ('10.0.0.' || v)::inet AS i, to_json(v) AS j
    FROM a
  ) x GROUP BY k;
