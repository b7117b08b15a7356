-- The orders of joins and the rankings of planner 3. The script sets no planner, so its state must name that one.
CREATE TABLE s (n int, k int, v int, at timestamptz) WITH (connector = 'file', path = 'in/a.csv', follow = true);
CREATE TABLE a (n int PRIMARY KEY, k int, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/a.csv', follow = true);
CREATE TABLE b (n int, k int PRIMARY KEY, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/b.csv', follow = true);

CREATE TABLE progress WITH (connector = 'file', path = 'out/progress.csv', changes = 'weights') AS
  SELECT least((SELECT max(n) FROM s), (SELECT max(n) FROM a), (SELECT max(n) FROM b)) AS n
  WHERE EXISTS (SELECT FROM s) AND EXISTS (SELECT FROM a) AND EXISTS (SELECT FROM b);

CREATE TABLE chain WITH (connector = 'file', path = 'out/chain.csv', changes = 'weights') AS
  SELECT z.k, sum(a.v) FROM a JOIN b x ON x.k = a.k JOIN b y ON y.k = x.v / 2 JOIN b z ON z.k = y.v / 2 GROUP BY 1;

CREATE TABLE lefts WITH (connector = 'file', path = 'out/lefts.csv', changes = 'weights') AS
  SELECT a.n, x.v AS x, y.v AS y, z.v AS z
  FROM a LEFT JOIN b x ON x.k = a.k LEFT JOIN b y ON y.k = a.v LEFT JOIN b z ON z.k = x.v;

CREATE VIEW pairs AS SELECT a.n, a.v, b.v AS w FROM b JOIN a USING (k);
CREATE TABLE star WITH (connector = 'file', path = 'out/star.csv', changes = 'weights') AS
  SELECT pairs.n, x.n AS x, y.n AS y FROM b x, pairs, b y WHERE x.k = w AND y.k = pairs.v AND y.v > 2;

CREATE TABLE siblings WITH (connector = 'file', path = 'out/siblings.csv', changes = 'weights') AS
  SELECT b.v, count(*) FROM a x JOIN a y ON y.v = x.v JOIN b ON b.k = x.k JOIN a z ON z.k = b.k GROUP BY 1;

CREATE TABLE latest WITH (connector = 'file', path = 'out/latest.csv', changes = 'weights') AS
  SELECT DISTINCT ON (k) k, v, at FROM s ORDER BY k, v DESC, at;
