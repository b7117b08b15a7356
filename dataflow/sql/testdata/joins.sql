-- The padding of y finds a match, so z cannot be joined with y first.
SELECT x.id, z.id z FROM t1 x LEFT JOIN t2 y ON y.id = x.a LEFT JOIN t1 z ON z.id = coalesce(y.a, 21)

SELECT x.id, z.id z FROM t1 x LEFT JOIN t2 y ON y.id = x.a
LEFT JOIN (SELECT a, count(*) id FROM t1 GROUP BY a) z ON z.a IS NOT DISTINCT FROM y.b

-- These can.
SELECT x.id, z.s, w.n FROM t1 x LEFT JOIN t2 y ON y.id = x.a LEFT JOIN t2 w ON w.id = x.b
LEFT JOIN t1 z ON z.id = y.a AND z.b > y.b WHERE z.id IS NULL OR z.a > 1

SELECT x.id, z.s FROM t1 x LEFT JOIN (t2 y JOIN t1 w ON w.id = y.b) ON y.id = x.a LEFT JOIN t2 z ON z.id = w.a

-- A column of a subquery is computed from padding.
SELECT v.id, v.b, z.s FROM (SELECT x.id, x.b a, coalesce(y.b, 7) b FROM t1 x LEFT JOIN t2 y ON y.id = x.a) v
LEFT JOIN t1 z ON z.id = v.a

-- An inner join takes the padding of a left one, or rejects it.
SELECT x.id, z.s FROM t1 x LEFT JOIN t2 y ON y.id = x.a JOIN t1 z ON z.id = coalesce(y.a, 21)

SELECT x.id, z.s FROM t1 x LEFT JOIN t2 y ON y.id = x.a JOIN t1 z ON z.id = y.a

-- A left join reads two earlier tables.
SELECT x.id, z.s FROM t1 x LEFT JOIN t2 y ON y.id = x.a LEFT JOIN t1 z ON z.id = y.a AND z.b >= x.b

-- The references form a cycle.
SELECT x.id, y.s, z.n FROM t1 x, t2 y, t1 z WHERE y.id = x.a AND z.id = y.a AND x.id = z.b
