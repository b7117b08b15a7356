-- Failed values in the state of joins and groups after the first half of the input. The second half corrects their row.
SET planner = 2;
SET datestyle = DMY;
CREATE TABLE b (n int, k int PRIMARY KEY, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/b.csv', follow = true);

CREATE TABLE progress WITH (connector = 'file', path = 'out/progress.csv', changes = 'weights') AS
  SELECT coalesce(max(n), 0) AS n FROM b;

CREATE TABLE unneeded WITH (connector = 'file', path = 'out/unneeded.csv', changes = 'weights') AS
  SELECT k, (SELECT sum(6000 / (x.n - 60)) FROM b x WHERE x.k = b.k) AS share FROM b WHERE n <> 60;

CREATE TABLE doubted WITH (connector = 'file', path = 'out/doubted.csv', changes = 'weights') AS
  SELECT k, EXISTS (SELECT FROM b x WHERE x.k = b.k AND 6000 / (x.n - 60) > 0) AS is_late FROM b;

CREATE FUNCTION day_of(s text) RETURNS date LANGUAGE plpgsql AS
  $$BEGIN RETURN s::date; EXCEPTION WHEN data_exception THEN RETURN NULL; END$$;
CREATE TABLE caught WITH (connector = 'file', path = 'out/caught.csv', changes = 'weights') AS
  SELECT day_of(k || '/' || v || '/2026') AS day, count(*) FROM b GROUP BY 1;
