CREATE EXTENSION citext;
CREATE TYPE mood AS ENUM ('Sad', 'happy');
CREATE DOMAIN caseless AS text COLLATE nocase;
CREATE DOMAIN label AS text;
CREATE TABLE t (
  id int PRIMARY KEY, name text, raw text COLLATE "C", email text COLLATE nocase, sv text COLLATE swedish,
  login citext, m mood, j jsonb, u uuid, at timestamptz, f float8, span interval, bytes bytea, due text,
  copy text COLLATE swedish GENERATED ALWAYS AS (raw) VIRTUAL
);
INSERT INTO t SELECT id, name, name, email, name, name, m::mood, jsonb_build_object('k', name), md5(name)::uuid,
  '2026-03-04'::timestamptz + id * interval '40 days', id / 3.0, '1 day 2 hours', 'ab', due
FROM (VALUES
  (1, 'adam', 'ann@x', 'happy', '2026-03-04 10:00 EST'), (2, 'Zoe', 'Ann@x', 'Sad', NULL),
  (3, 'Éric', 'bob@x', NULL, NULL), (4, 'éric', NULL, NULL, NULL), (5, 'İzmir', NULL, NULL, NULL),
  (6, 'izmir', NULL, NULL, NULL), (7, 'Straße o''neil', NULL, NULL, NULL), (8, 'ΟΔΟΣ', NULL, NULL, NULL),
  (9, 'IX' || convert_from('\xc2a0', 'UTF8') || '٣', NULL, NULL, NULL), (10, 'का', NULL, NULL, NULL),
  (11, 'IZMIR', NULL, NULL, NULL)
) v (id, name, email, m, due);

CREATE VIEW sorted AS SELECT id, name FROM t ORDER BY name;
CREATE VIEW ranked AS SELECT id, rank() OVER (ORDER BY name) FROM t;
CREATE FUNCTION before(a text, b text) RETURNS boolean LANGUAGE sql AS 'SELECT a < b';
CREATE FUNCTION before_c(a text, b text) RETURNS boolean LANGUAGE sql AS 'SELECT a < b COLLATE "C"';
CREATE FUNCTION raw_of(n int) RETURNS text LANGUAGE sql AS 'SELECT raw FROM t WHERE id = n';
CREATE FUNCTION raws() RETURNS TABLE (id int, raw text) LANGUAGE sql AS 'SELECT id, raw FROM t';
CREATE FUNCTION is_early(n int) RETURNS boolean LANGUAGE plpgsql AS $$
  DECLARE s text; BEGIN SELECT raw INTO s FROM t WHERE id = n; RETURN s < 'b'; END $$;
CREATE FUNCTION is_missing(n text) RETURNS boolean LANGUAGE sql AS 'SELECT n = NULL';
CREATE FUNCTION tab() RETURNS text LANGUAGE sql AS $$ SELECT 'a\tb' $$;
CREATE FUNCTION back() RETURNS interval LANGUAGE sql AS $$ SELECT interval '-1 2:00:00' $$;
