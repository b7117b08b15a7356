SELECT id, ARRAY(SELECT s FROM t2 WHERE a = t1.a ORDER BY id DESC) FROM t1

SELECT id, ARRAY(SELECT b + t1.b FROM t2 WHERE a < t1.a ORDER BY b DESC LIMIT 3) FROM t1

SELECT ARRAY(SELECT unnest(ARRAY[b, 7, a])) x, ARRAY(VALUES (3), (1), (2)) y FROM t1

SELECT (SELECT x FROM unnest(ARRAY[b, 9, a]) x WHERE x > 1 LIMIT 1), (SELECT a WHERE a > 1 UNION ALL SELECT 0 LIMIT 1) y
FROM t1

SELECT t1.id, t2.b FROM t1 LEFT JOIN t2 ON t1.a <> 0 AND t2.id = (SELECT max(id) FROM t2 WHERE a = t1.a)

SELECT t1.id, t2.b FROM t1 FULL JOIN t2 ON t1.a = t2.a + (SELECT 1) AND t2.b IN (SELECT a FROM s1)

SELECT t1.id, t2.b FROM t1 RIGHT JOIN t2 ON t1.s = t2.s AND NOT EXISTS (SELECT FROM s1 WHERE a = t1.a AND b = t2.b)

SELECT * FROM generate_series((SELECT min(id) FROM t2), (SELECT max(id) FROM t2))

SELECT id, x FROM t1, generate_series(a, (SELECT max(b) FROM t2 WHERE s = t1.s)) x

SELECT id, x.* FROM t1, LATERAL (VALUES ((SELECT count(*) FROM t2 WHERE a < t1.a)), (b)) x

SELECT a + (SELECT 1) x, (SELECT b FROM t2 WHERE id = t1.b), count(*) FROM t1
GROUP BY a + (SELECT 1), (SELECT b FROM t2 WHERE id = t1.b) HAVING a + (SELECT 1) IN (SELECT a FROM s1)

SELECT DISTINCT ON ((SELECT b FROM t2 WHERE id = t1.b)) id FROM t1 ORDER BY (SELECT b FROM t2 WHERE id = t1.b), id

SELECT DISTINCT a IN (SELECT b FROM t2) x FROM t1 ORDER BY a IN (SELECT b FROM t2) LIMIT 1

SELECT id, (a, b) < (SELECT a, b FROM t2 WHERE id = t1.id) x, (a, b) >= ALL (SELECT a, b FROM t2 WHERE s = t1.s) y
FROM t1

SELECT id, unnest(ARRAY[s, 'z']), generate_series(1, a) x, generate_series(b, (SELECT max(b) FROM t2)) y FROM t1

SELECT unnest(ARRAY[a, b]), count(*) FROM t1 GROUP BY (unnest(ARRAY[a, b]))

SELECT x.* FROM t1, unnest(ARRAY[a, b], ARRAY[s]) WITH ORDINALITY x(a, s)

SELECT x.* FROM t1, ROWS FROM (generate_series(1, a), unnest(ARRAY[s])) x

SELECT upper, x, y FROM t1, upper(s), coalesce(a, 7) x LEFT JOIN abs(x - 2) y ON y > 0

SELECT id FROM t1 ORDER BY a, id OFFSET 3

WITH RECURSIVE x AS (SELECT a + 1 a FROM s1), s1 AS (SELECT a FROM t1) SELECT * FROM x
