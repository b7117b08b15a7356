-- Empty groups, and NULL as an outer value.
SELECT id, (SELECT count(*) FROM t2 WHERE t1.a IS NULL OR a < t1.a) FROM t1

SELECT id, (SELECT CASE WHEN max(a) > 1 THEN 'a' ELSE 'b' END FROM t2 WHERE b > t1.b + 1) FROM t1

SELECT id, x.* FROM t1 LEFT JOIN LATERAL (SELECT count(*) + 2 c, 'T' tag FROM t2 WHERE a > t1.a LIMIT 1) x ON c < 4

SELECT count(*) FROM t1 WHERE EXISTS (SELECT FROM (SELECT t1.id, b FROM t2 WHERE t1.a > a) x WHERE x.b <> t1.a)

SELECT id FROM t1 WHERE EXISTS (SELECT FROM t2 WHERE a >= t1.a LIMIT 1 OFFSET 2)

-- Equal values that differ in form.
SELECT id, (SELECT max(t1.n::text || s) FROM t2) FROM t1

-- Outer rows for which the subquery would fail.
SELECT id, (SELECT sum(b / t1.a) FROM t2) FROM t1 WHERE a <> 0

SELECT id FROM t1 WHERE (SELECT sum(b / t1.a) FROM t2) > 2 AND a <> 0

SELECT id, CASE WHEN a <> 0 THEN (SELECT sum(b / t1.a) FROM t2) END FROM t1

SELECT t1.id, x.* FROM t1, s1, LATERAL (SELECT sum(b * t1.a) FROM t2) x WHERE t1.a = s1.a + 1

SELECT id, sum FROM (SELECT id, 1 / a, (SELECT sum(b * x.a) FROM t2) FROM (SELECT *, 1 / b FROM t1) x) y

-- Outer columns as keys.
SELECT id, x.* FROM t1 LEFT JOIN LATERAL (SELECT DISTINCT t1.a, b FROM t2 WHERE id < t1.b) x ON true

SELECT id, x.* FROM t1 LEFT JOIN LATERAL (SELECT t1.a, count(*) FROM t2 WHERE id < t1.b GROUP BY 1) x ON true

SELECT id, x FROM t1 LEFT JOIN unnest(ARRAY[a, b]) x ON x > 1

SELECT id, (SELECT id FROM t2 ORDER BY abs(id - t1.id), id LIMIT 1) nearest FROM t1

SELECT id, (WITH c AS (SELECT a FROM t2 WHERE b < t1.b)
  SELECT count(*) FROM c WHERE a > (SELECT min(a) FROM c d WHERE d.a <> c.a)) FROM t1

SELECT id, x.* FROM t1, LATERAL (SELECT a, s, count(*) FROM t2 WHERE a = t1.a::int2 GROUP BY GROUPING SETS (a, s)) x

SELECT id, y.* FROM t1 LEFT JOIN LATERAL (SELECT array_agg(x) FROM unnest(ARRAY[b, 9, a]) x) y ON a > 1

-- Aggregates of the outer query.
SELECT s, (SELECT b FROM t2 WHERE id = max(t1.a)), ARRAY(SELECT DISTINCT unnest(array_agg(a)) ORDER BY 1)
FROM t1 GROUP BY s

SELECT (SELECT max(t1.a)) FROM t1
