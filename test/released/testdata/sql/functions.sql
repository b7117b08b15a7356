-- Inlined functions, dependent joins, whole rows, ranges, a series up to the clock, derived keys and early results.
SET planner = 2;
CREATE TYPE int4range;
CREATE DOMAIN amount AS numeric(6,1);

CREATE TABLE a (n int, k int, v int, at timestamptz) WITH (connector = 'file', path = 'in/a.csv', follow = true);
CREATE TABLE b (n int, k int PRIMARY KEY, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/b.csv', follow = true);

CREATE FUNCTION total_of(wanted int) RETURNS amount LANGUAGE sql AS $$ SELECT sum(v) FROM a WHERE k = wanted $$;
CREATE FUNCTION below(bound int) RETURNS SETOF int LANGUAGE sql AS $$ SELECT k FROM b WHERE v < bound $$;
CREATE FUNCTION grade(wanted int) RETURNS text LANGUAGE plpgsql AS $$
DECLARE most int;
BEGIN
  SELECT max(v) INTO most FROM a WHERE k = wanted;
  IF most > 17 THEN RETURN 'high'; END IF;
  RETURN 'low';
END $$;

CREATE MATERIALIZED VIEW derived AS SELECT k / 3 AS third, count(*) FROM b GROUP BY 1;

CREATE TABLE progress WITH (connector = 'file', path = 'out/progress.csv', changes = 'weights') AS
  SELECT least((SELECT coalesce(max(n), 0) FROM a), (SELECT coalesce(max(n), 0) FROM b)) AS n;

CREATE TABLE called WITH (connector = 'file', path = 'out/called.csv', changes = 'weights') AS
  SELECT k, total_of(k), grade(k) FROM b;

CREATE TABLE sets WITH (connector = 'file', path = 'out/sets.csv', changes = 'weights') AS
  SELECT b.k, lower FROM b, below(b.v) AS lower;

CREATE TABLE nested WITH (connector = 'file', path = 'out/nested.csv', changes = 'weights') AS
  SELECT k, (SELECT count(*) FROM b x WHERE EXISTS (SELECT FROM a WHERE a.k = x.k AND a.v > b.v)) AS above FROM b;

CREATE TABLE whole WITH (connector = 'file', path = 'out/whole.csv', changes = 'weights') AS
  SELECT x.k, json_agg(y ORDER BY y.k), count(y) FROM b x LEFT JOIN b y ON y.k = x.v GROUP BY x.k;

CREATE TABLE ranges WITH (connector = 'file', path = 'out/ranges.csv', changes = 'weights') AS
  SELECT int4range(v / 5 * 5, v / 5 * 5 + 5) AS span, count(*), regr_slope(n, k), mode() WITHIN GROUP (ORDER BY v)
  FROM b GROUP BY 1;

CREATE TABLE centuries WITH (connector = 'file', path = 'out/centuries.csv', changes = 'weights') AS
  SELECT k, since FROM b, generate_series(at - interval '150 years', now(), interval '100 years') AS since;

CREATE TABLE early WITH (connector = 'file', path = 'out/early.csv', changes = 'weights', early_results = true) AS
  SELECT v % 4 AS rest, sum(n) FROM b GROUP BY 1;
