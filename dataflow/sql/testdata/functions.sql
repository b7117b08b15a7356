CREATE OR REPLACE FUNCTION pg_temp.f(a integer, b numeric DEFAULT 2, c text DEFAULT '!'::text)
  RETURNS text LANGUAGE sql IMMUTABLE PARALLEL SAFE LEAKPROOF COST 5 AS $function$ SELECT f.a * $2 || c $function$;
CREATE FUNCTION pg_temp.f(text) RETURNS text LANGUAGE sql BEGIN ATOMIC SELECT upper($1) AS upper; END;
CREATE FUNCTION pg_temp.head(anyarray, anyelement) RETURNS anyelement LANGUAGE sql AS 'SELECT coalesce($1[1], $2)'

SELECT pg_temp.f(a) a, pg_temp.f(c => s, a => 1) b, pg_temp.f(s) c, pg_temp.f('1') d, pg_temp.head(ARRAY[a], 9) e,
  pg_temp.head(ARRAY[s], 'none') FROM t1

CREATE FUNCTION pg_temp.before(a int) RETURNS bigint LANGUAGE sql AS
  'SELECT a FROM t2 WHERE id < 12 / $1 ORDER BY id DESC';
CREATE FUNCTION pg_temp.total(x bigint) RETURNS int STRICT RETURN (SELECT count(*) FROM t2 WHERE b = x) + 1

SELECT id, CASE WHEN a <> 0 THEN pg_temp.total(pg_temp.before(a)) END x FROM t1

SELECT pg_temp.total(b), pg_temp.total(count(*)) x FROM t1 GROUP BY pg_temp.total(b)

CREATE FUNCTION pg_temp.best(x int, most int) RETURNS TABLE(k bigint, v text) LANGUAGE sql STRICT ROWS 3 AS
  'SELECT id, s FROM t2 WHERE a IS DISTINCT FROM x ORDER BY id DESC LIMIT most';
CREATE FUNCTION pg_temp.alike(x text) RETURNS SETOF t2 LANGUAGE plpgsql AS
  'BEGIN RETURN QUERY SELECT * FROM t2 WHERE s = x; RETURN; END';
CREATE FUNCTION pg_temp.ids(x int) RETURNS SETOF int LANGUAGE sql AS 'SELECT id FROM t2 WHERE a = x';
CREATE FUNCTION pg_temp.pair(x int, OUT p int, OUT q int) LANGUAGE sql AS 'SELECT id, 1 FROM t2 WHERE a = x ORDER BY 1'

SELECT id, x.* FROM t1 LEFT JOIN pg_temp.best(a, 2) WITH ORDINALITY x ON true

SELECT id, b, pg_temp.ids(a) FROM pg_temp.alike((SELECT max(s) FROM t1))

SELECT id, p, q, total FROM t1, pg_temp.pair(a), pg_temp.total(b)

CREATE FUNCTION pg_temp.steps(x int, y bigint) RETURNS numeric LANGUAGE plpgsql AS $$
DECLARE
  part numeric(4, 1) := y / 3.0; -- is rounded
  "Found" int := 0;
BEGIN
  IF x = 0 THEN
    RETURN -1;
  ELSIF (CASE WHEN y > 2 THEN true END) THEN
    part := part + 12 / x;
  ELSE
    SELECT id INTO "Found" FROM t2 WHERE a < 4 / x ORDER BY id;
    y = "Found";
  END IF;
  CASE WHEN EXISTS (SELECT FROM s1 WHERE a = y) THEN RETURN $2; ELSE NULL; END CASE;
  IF "Found" <> 0 THEN RETURN 100 / "Found"; END IF;
  RETURN part;
END $$

SELECT id, pg_temp.steps(a, b) FROM t1
