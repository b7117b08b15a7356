CREATE FUNCTION to_int(x text) RETURNS int LANGUAGE plpgsql AS $$
BEGIN RETURN x::int; EXCEPTION WHEN others THEN RETURN NULL; END $$

CREATE FUNCTION why_not(x text) RETURNS text LANGUAGE plpgsql STRICT AS $$
DECLARE stage text := 'cast'; n smallint;
BEGIN
  n := x; stage := 'divide'; n := 100 / n; RETURN n;
EXCEPTION
  WHEN SQLSTATE '22P02' THEN RETURN stage || ' syntax';
  WHEN division_by_zero OR numeric_value_out_of_range THEN RETURN stage || coalesce(n, -1);
END $$

CREATE FUNCTION is_date(s varchar) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN PERFORM s::date; RETURN true;
EXCEPTION WHEN invalid_datetime_format OR datetime_field_overflow THEN RETURN false; END $$

CREATE FUNCTION any_date(s text) RETURNS date LANGUAGE plpgsql AS $$
DECLARE d date;
BEGIN
  BEGIN RETURN to_date(s, 'DD.MM.YYYY'); EXCEPTION WHEN data_exception THEN NULL; END;
  BEGIN
    SELECT s::timestamptz INTO d;
  EXCEPTION WHEN OTHERS THEN
    RAISE WARNING 'no date: % (%)', s, SQLERRM;
    d := '1970-01-01';
  END;
  RETURN d + 1;
END $$

CREATE FUNCTION kind(x text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN PERFORM x::uuid; RETURN 'uuid';
EXCEPTION WHEN invalid_text_representation THEN
  BEGIN PERFORM x::boolean; RETURN 'boolean';
  EXCEPTION WHEN others THEN
    BEGIN RETURN jsonb_typeof(x::jsonb) || json_typeof(x::json);
    EXCEPTION WHEN others THEN
      BEGIN RETURN host(x::inet); EXCEPTION WHEN others THEN RAISE NOTICE 'unknown'; END;
    END;
  END;
  RETURN 'text';
END $$

CREATE FUNCTION scopes(x text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE n int := 1;
BEGIN
  DECLARE n int := $1::int; x text := 'inner';
  BEGIN RETURN x || 10 / n; EXCEPTION WHEN others THEN RETURN x || n || 'z'::int; END;
EXCEPTION WHEN others THEN RETURN x || n;
END $$

CREATE FUNCTION constants(x text) RETURNS int LANGUAGE plpgsql AS $$
DECLARE zero int := 0;
BEGIN
  IF x = '0' THEN RETURN 1 / 0; ELSIF x = '' THEN RETURN 'abc'::int; END IF;
  IF x = 'abc' THEN RAISE EXCEPTION 'not %', x; END IF;
  IF x::numeric(3, 1) > 5 THEN RETURN CASE WHEN zero <> 0 THEN 1 / zero ELSE 5 END; END IF;
  CASE WHEN x = '1' THEN RETURN 1; END CASE;
EXCEPTION
  WHEN division_by_zero THEN RETURN -1;
  WHEN raise_exception THEN RETURN -2;
  WHEN case_not_found THEN RETURN -3;
  WHEN SQLSTATE '22000' THEN RETURN -4;
END $$

CREATE FUNCTION safe_cast(text, anyelement) RETURNS anyelement LANGUAGE plpgsql AS $$
BEGIN $0 := $1; RETURN $0; EXCEPTION WHEN others THEN RETURN $2; END $$

CREATE FUNCTION or_default(x text, INOUT n numeric) LANGUAGE plpgsql AS $$
BEGIN n := x; EXCEPTION WHEN others THEN END $$

CREATE FUNCTION unread(x text, y int) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE n int := x::int; BEGIN RETURN true; END $$

CREATE FUNCTION is_even(x text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN RETURN unread(x, 1 / (1 - to_int(x) % 2)); EXCEPTION WHEN others THEN RETURN false; END $$

SELECT id, to_int(s) a, why_not(s) b, is_date(s) c, any_date(s) d, kind(s) e, scopes(s) f, constants(s) g FROM t1

SELECT id, safe_cast(s, 0) a, safe_cast(s, NULL::float8) b, or_default(s, -1) c, is_even(s) d, to_int('x') e FROM t1
