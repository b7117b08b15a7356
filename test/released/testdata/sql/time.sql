-- Steps that depend on event time.
CREATE TABLE a (n int, k int, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/a.csv', follow = true, event_time = 'at', disorder = '20 s');
CREATE TABLE b (n int, k int PRIMARY KEY, v int, at timestamptz)
  WITH (connector = 'file', path = 'in/b.csv', follow = true, event_time = 'at', disorder = '20 s');

-- The last three rows of b wait for its watermark.
CREATE TABLE progress WITH (connector = 'file', path = 'out/progress.csv', changes = 'weights') AS
  SELECT least((SELECT coalesce(max(n), 0) FROM a), (SELECT coalesce(max(n), 0) + 3 FROM b)) AS n;

CREATE TABLE tumbled WITH (connector = 'file', path = 'out/tumbled.csv') AS
  SELECT k, window_start, sum(v), count(DISTINCT v), min(v), array_agg(v ORDER BY n)
  FROM tumble(a, at, interval '2 min') GROUP BY 1, 2;

CREATE TABLE best WITH (connector = 'file', path = 'out/best.csv') AS
  SELECT DISTINCT ON (window_start) window_start, k FROM tumbled ORDER BY window_start, sum DESC, k;

CREATE TABLE hopped WITH (connector = 'file', path = 'out/hopped.csv') AS
  SELECT window_start, sum(v) FROM hop(a, at, interval '1 min', interval '3 min') GROUP BY 1;

CREATE TABLE cumulated WITH (connector = 'file', path = 'out/cumulated.csv') AS
  SELECT window_start, window_end, sum(v) FROM cumulate(a, at, interval '1 min', interval '5 min') GROUP BY 1, 2;

CREATE TABLE sessions WITH (connector = 'file', path = 'out/sessions.csv') AS
  SELECT k, window_start, window_end, count(*) FROM session(a, at, interval '1 min', k) GROUP BY 1, 2, 3;

CREATE TABLE near WITH (connector = 'file', path = 'out/near.csv') AS
  SELECT x.n, y.n AS later
  FROM a x LEFT JOIN a y ON x.k = y.k AND y.at BETWEEN x.at + interval '1 s' AND x.at + interval '1 min';

CREATE TABLE versions WITH (connector = 'file', path = 'out/versions.csv') AS
  SELECT a.n, r.v FROM a JOIN as_of(b, a.at) r ON r.k = a.k;

CREATE TABLE firsts WITH (connector = 'file', path = 'out/firsts.csv') AS
  SELECT n FROM dedupe(a, interval '3 min', k);

CREATE TABLE lately WITH (connector = 'file', path = 'out/lately.csv', changes = 'weights') AS
  SELECT k, sum(v) FROM recent(a, interval '10 min') GROUP BY k;

CREATE TABLE moving WITH (connector = 'file', path = 'out/moving.csv') AS
  SELECT n, lag(v) OVER w, sum(v) OVER w, max(v) OVER (w RANGE interval '2 min' PRECEDING)
  FROM a WINDOW w AS (PARTITION BY k ORDER BY at);
