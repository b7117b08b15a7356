-- Queries that depend on the order of rows. Their names say what becomes of the state of 0.5.0.
CREATE TABLE a (n int, k int, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/a.csv', follow = true, event_time = 'at', disorder = '20 s');
CREATE TABLE b (n int, k int PRIMARY KEY, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/b.csv', follow = true);

CREATE TABLE progress WITH (connector = 'file', path = 'out/progress.csv', changes = 'weights') AS
  SELECT least((SELECT coalesce(max(n), 0) FROM a), (SELECT coalesce(max(n), 0) FROM b)) AS n;

CREATE VIEW kept_ranking AS SELECT k, sum(v) AS total FROM a GROUP BY k ORDER BY total DESC, k;

CREATE TABLE kept_sorted WITH (connector = 'file', path = 'out/kept_sorted.csv', changes = 'weights') AS
  SELECT k, array_agg(v) FROM (SELECT * FROM a ORDER BY k, v) o GROUP BY k;

CREATE TABLE kept_unique WITH (connector = 'file', path = 'out/kept_unique.csv', changes = 'weights') AS
  SELECT array_agg(v ORDER BY k) AS vs, array_agg(n ORDER BY k) AS ns FROM b;

CREATE MATERIALIZED VIEW rebuilt_pairs WITH (key = 'r') AS
  SELECT k % 3 AS r, array_agg(v) AS vs, array_agg(n) AS ns FROM b GROUP BY 1;

CREATE MATERIALIZED VIEW rebuilt_best WITH (key = 'r') AS
  SELECT DISTINCT ON (k % 3) k % 3 AS r, total FROM kept_ranking;

CREATE MATERIALIZED VIEW former_pairs WITH (key = 'r') AS
  SELECT k % 3 AS r, array_agg(v) AS vs, array_agg(n) AS ns FROM a GROUP BY 1;

CREATE TABLE former_changes WITH (connector = 'file', path = 'out/former_changes.csv', changes = 'weights') AS
  SELECT k FROM (SELECT k FROM b ORDER BY v DESC, k) o LIMIT 3;

CREATE TABLE former_window WITH (connector = 'file', path = 'out/former_window.csv') AS
  SELECT array_agg(v) AS vs, array_agg(n) AS ns FROM tumble(a, at, interval '2 min') GROUP BY window_start;

CREATE VIEW former_hidden AS SELECT k, count(*) FROM a GROUP BY k ORDER BY sum(v) DESC, k;

CREATE TABLE behind_hidden WITH (connector = 'file', path = 'out/behind_hidden.csv', changes = 'weights') AS
  SELECT * FROM former_hidden LIMIT 2;

CREATE TABLE former_rank WITH (connector = 'file', path = 'out/former_rank.csv', changes = 'weights') AS
  SELECT k FROM (
    SELECT k FROM (SELECT k, row_number() OVER (ORDER BY v DESC, k) AS place FROM b) r WHERE place <= 5 ORDER BY place
  ) o LIMIT 3;
