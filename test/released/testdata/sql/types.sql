-- Each type in stored rows, in keys, and in the order of a ranking.
CREATE TABLE a (n int, k int, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/a.csv', follow = true);
CREATE TABLE b (n int, k int PRIMARY KEY, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/b.csv', follow = true);

CREATE VIEW typed AS
  SELECT x > 0 AS b, x::smallint AS i2, x AS i4, x * 5000000000 AS i8, (x / 4.0)::real AS f4, x / 3.0::float8 AS f8,
    x * 1.50 AS small, x * 1e30 + 0.5 AS large, 'é' || x AS t, ('b' || x)::bytea AS bytes, md5(x::text)::uuid AS id,
    date '2026-03-01' + x AS d, timestamp '2026-03-01' + x * interval '1 ms' AS ts, to_timestamp(x) AS tz,
    x * interval '1 month 1 day 1 s' AS span, jsonb_build_object('x', x) AS doc, ARRAY[x, NULL] AS list,
    nullif(x, 0) AS missing
  FROM (SELECT v % 7 - 3 AS x FROM b) numbers;

CREATE TABLE progress WITH (connector = 'file', path = 'out/progress.csv', changes = 'weights') AS
  SELECT least((SELECT coalesce(max(n), 0) FROM a), (SELECT coalesce(max(n), 0) FROM b)) AS n;

CREATE TABLE keys WITH (connector = 'file', path = 'out/keys.csv', changes = 'weights') AS
  SELECT *, count(*) FROM typed GROUP BY b, i2, i4, i8, f4, f8, small, large, t, bytes, id, d, ts, tz, span, doc, list, missing;

CREATE TABLE sums WITH (connector = 'file', path = 'out/sums.csv', changes = 'weights') AS
  SELECT sum(i8) AS i8, sum(f4) AS f4, sum(f8) AS f8, sum(small) AS small, sum(large) AS large, sum(span) AS span
  FROM typed;

CREATE TABLE ranked WITH (connector = 'file', path = 'out/ranked.csv', changes = 'weights') AS
  SELECT * FROM typed ORDER BY b, i2, i4, i8, f4, f8, small, large, t, bytes, id, d, ts, tz, span, doc, list, missing LIMIT 8;
