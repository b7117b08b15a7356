-- Steps for rows that update. Table a only appends, and b has a key.
CREATE TABLE a (n int, k int, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/a.csv', follow = true);
CREATE TABLE b (n int, k int PRIMARY KEY, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/b.csv', follow = true);

CREATE MATERIALIZED VIEW served WITH (key = 'third') AS SELECT k / 3 AS third, sum(v) FROM b GROUP BY 1;

CREATE TABLE progress WITH (connector = 'file', path = 'out/progress.csv', changes = 'weights') AS
  SELECT least((SELECT coalesce(max(n), 0) FROM a), (SELECT coalesce(max(n), 0) FROM b)) AS n;

CREATE TABLE appended WITH (connector = 'file', path = 'out/appended.csv', changes = 'weights') AS
  SELECT k, count(DISTINCT v) AS kinds, approx_count_distinct(v) AS about, min(v), avg(v), array_agg(v ORDER BY n)
  FROM a GROUP BY k;

CREATE TABLE updated WITH (connector = 'file', path = 'out/updated.csv', changes = 'weights') AS
  SELECT v % 3 AS rest, count(DISTINCT v), min(v), max(v), sum(v / 7.0::float8), var_pop(v), bool_or(v > 15),
    string_agg(k::text, ' ' ORDER BY k)
  FROM b GROUP BY 1;

CREATE TABLE inner_join WITH (connector = 'file', path = 'out/inner_join.csv') AS
  SELECT x.n, y.n AS other FROM a x JOIN a y ON x.k = y.k AND x.v = y.v AND x.n < y.n;

CREATE TABLE left_join WITH (connector = 'file', path = 'out/left_join.csv', changes = 'weights') AS
  SELECT a.n, b.v FROM a LEFT JOIN b ON a.k = b.k AND a.v < b.v;

CREATE TABLE right_join WITH (connector = 'file', path = 'out/right_join.csv', changes = 'weights') AS
  SELECT a.n, b.k FROM a RIGHT JOIN b USING (k, v);

CREATE TABLE full_join WITH (connector = 'file', path = 'out/full_join.csv', changes = 'weights') AS
  SELECT a.n, b.k FROM a FULL JOIN b USING (v);

CREATE TABLE marks WITH (connector = 'file', path = 'out/marks.csv', changes = 'weights') AS
  SELECT n FROM a WHERE EXISTS (SELECT FROM b WHERE b.k = a.k) AND v NOT IN (SELECT v FROM b);

CREATE TABLE difference WITH (connector = 'file', path = 'out/difference.csv', changes = 'weights') AS
  SELECT v FROM a EXCEPT SELECT v FROM b;

CREATE TABLE top_appended WITH (connector = 'file', path = 'out/top_appended.csv', changes = 'weights') AS
  SELECT * FROM (SELECT k, n, row_number() OVER (PARTITION BY k ORDER BY v DESC, n) AS place FROM a) r WHERE place <= 2;

CREATE TABLE top_updated WITH (connector = 'file', path = 'out/top_updated.csv', changes = 'weights') AS
  SELECT k, v FROM b ORDER BY v DESC, k LIMIT 3;
