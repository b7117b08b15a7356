SELECT (SELECT sum(total / qty) FROM lines WHERE item = i.id) FROM items i WHERE active

SELECT id, (SELECT count(*) FROM lines WHERE item = i.id AND total / qty > 2) FROM items i WHERE active

SELECT id, (SELECT count(*) FILTER (WHERE total / qty > 2) FROM lines WHERE item = i.id) FROM items i WHERE active

SELECT id, (SELECT max(total / qty) FROM lines WHERE item = i.id AND total <> i.size) FROM items i WHERE active

SELECT id, (SELECT count(DISTINCT total / qty) FROM lines WHERE item = i.id::numeric) FROM items i WHERE active

SELECT id, (SELECT sum(total) / min(qty) FROM lines WHERE item = i.id) x FROM items i WHERE active

SELECT id, (SELECT sum(x) FROM (SELECT DISTINCT total / qty x FROM lines WHERE item = i.id) d) FROM items i WHERE active

SELECT id, (SELECT sum(x) FROM lines, generate_series(1, total / qty) x WHERE item = i.id) FROM items i WHERE active

SELECT id, ARRAY(SELECT total / qty FROM lines WHERE item = i.id ORDER BY id) FROM items i WHERE active

SELECT id, (SELECT total / qty FROM lines WHERE id = i.id + 100) x FROM items i WHERE active

SELECT id, CASE WHEN active THEN (SELECT sum(total / qty) FROM lines WHERE item = i.id) END x FROM items i

SELECT id, CASE WHEN active THEN (SELECT count(*) FROM lines WHERE item = i.id AND total / qty > 2) END x FROM items i

SELECT id, coalesce(nullif(NOT active, false), EXISTS (SELECT FROM lines WHERE item = i.id AND total / qty > 2 OFFSET 0)) FROM items i

SELECT id FROM items i WHERE NOT active OR 6 < (SELECT sum(total / qty) FROM lines WHERE item = i.id)

SELECT id, EXISTS (SELECT FROM lines WHERE item = i.id AND total / qty > 2 OFFSET 0) FROM items i WHERE active

SELECT id, NOT EXISTS (SELECT FROM lines WHERE item = i.id AND total <> i.size AND total / qty > 2 OFFSET 0) x FROM items i WHERE active

SELECT id, size < ALL (SELECT total / qty FROM lines WHERE item = i.id) x FROM items i WHERE active

SELECT id, size IN (SELECT total FROM lines WHERE item = i.id AND total / qty > 2) x FROM items i WHERE active

-- planner 2
SELECT id, size IN (SELECT total / qty FROM lines WHERE item = i.id) x FROM items i WHERE active

-- planner 2
SELECT id FROM items i WHERE NOT active OR size IN (SELECT total / qty FROM lines WHERE item = i.id)

-- planner 2
SELECT id, CASE WHEN active THEN size NOT IN (SELECT total / qty FROM lines WHERE item = i.id) END x FROM items i

SELECT id, CASE WHEN active THEN EXISTS (SELECT FROM lines WHERE item = i.id AND total > i.size AND total / qty > 2 OFFSET 0) END x FROM items i

SELECT id FROM items i WHERE active AND size < (SELECT avg(total / qty) FROM lines WHERE item = i.id)

SELECT id, (SELECT id FROM lines WHERE item = i.id ORDER BY total / qty, id LIMIT 1) x FROM items i WHERE active

SELECT id, (SELECT total / qty FROM lines WHERE item = i.id ORDER BY id DESC LIMIT 1) x FROM items i WHERE active

SELECT id, CASE WHEN active THEN (SELECT id FROM lines WHERE item = i.id AND total / qty > 0 ORDER BY id OFFSET 1 LIMIT 1) END x FROM items i

SELECT i.id, l.* FROM items i, LATERAL (SELECT sum(total / qty), count(*) FROM lines WHERE item = i.id) l WHERE active

SELECT i.id, l.total FROM items i LEFT JOIN LATERAL (SELECT * FROM lines WHERE item = i.id ORDER BY total / qty, id LIMIT 2) l ON true WHERE active

SELECT i.id, l.r FROM items i, LATERAL (SELECT sum(total / qty) OVER (ORDER BY id) r FROM lines WHERE item = i.id) l WHERE active

SELECT id, (SELECT sum(x) FROM (SELECT total / qty x FROM lines WHERE item = i.id UNION ALL SELECT i.size) u) FROM items i WHERE active

SELECT id, (SELECT sum((SELECT o.size FROM items o WHERE o.id = total / qty)) FROM lines WHERE item = i.id) FROM items i WHERE active

SELECT id, (SELECT sum((SELECT o.id FROM lines o WHERE o.item = l.item AND o.qty = 0)) FROM lines l WHERE item = i.id) FROM items i WHERE active

SELECT id, (SELECT count(*) FROM lines WHERE item = i.id AND total / qty > 2 AND now() > to_timestamp(total)) FROM items i WHERE active

SELECT id, (SELECT sum(total / qty) FROM lines) FROM items WHERE active AND id = 6

SELECT id, EXISTS (SELECT FROM lines WHERE total / qty > 100) FROM items WHERE active AND id = 6

CREATE FUNCTION worth(int) RETURNS bigint LANGUAGE sql AS 'SELECT sum(total / qty) FROM lines WHERE item = $1'

SELECT id, worth(id) FROM items WHERE active

CREATE VIEW prices AS SELECT item, count(*) n, sum(total / qty) price FROM lines GROUP BY item

SELECT id, n, price FROM items i, LATERAL (SELECT * FROM prices WHERE item = i.id OFFSET 0) p WHERE active

SELECT id, n, CASE WHEN active THEN (SELECT price FROM prices WHERE item = i.id) END x FROM items i JOIN prices ON item = id

CREATE VIEW units AS SELECT l.id, item, qty, active, total / qty unit FROM lines l JOIN items i ON i.id = item

SELECT id, unit FROM units WHERE active

SELECT id, CASE WHEN active THEN unit END x FROM units
