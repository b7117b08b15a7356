-- h5
SELECT n_name, sum(l_extendedprice * (1 - l_discount)) AS revenue
FROM customer, orders, lineitem, supplier, nation, region
WHERE c_custkey = o_custkey AND l_orderkey = o_orderkey AND l_suppkey = s_suppkey AND c_nationkey = s_nationkey
  AND s_nationkey = n_nationkey AND n_regionkey = r_regionkey AND r_name = 'region 2'
  AND o_orderdate >= date '1994-01-01' AND o_orderdate < date '1995-01-01'
GROUP BY n_name

-- h7
SELECT n1.n_name AS sells, n2.n_name AS buys, extract(year FROM l_shipdate) AS year,
  sum(l_extendedprice * (1 - l_discount)) AS revenue
FROM supplier, lineitem, orders, customer, nation n1, nation n2
WHERE s_suppkey = l_suppkey AND o_orderkey = l_orderkey AND c_custkey = o_custkey AND s_nationkey = n1.n_nationkey
  AND c_nationkey = n2.n_nationkey
  AND (n1.n_name = 'nation 6' AND n2.n_name = 'nation 7' OR n1.n_name = 'nation 7' AND n2.n_name = 'nation 6')
  AND l_shipdate BETWEEN date '1995-01-01' AND date '1996-12-31'
GROUP BY 1, 2, 3

-- h8
SELECT extract(year FROM o_orderdate) AS year,
  sum(CASE WHEN n2.n_name = 'nation 2' THEN l_extendedprice * (1 - l_discount) ELSE 0 END) AS ours,
  sum(l_extendedprice * (1 - l_discount)) AS total
FROM part, supplier, lineitem, orders, customer, nation n1, nation n2, region
WHERE p_partkey = l_partkey AND s_suppkey = l_suppkey AND l_orderkey = o_orderkey AND o_custkey = c_custkey
  AND c_nationkey = n1.n_nationkey AND n1.n_regionkey = r_regionkey AND r_name = 'region 1' AND s_nationkey = n2.n_nationkey
  AND o_orderdate BETWEEN date '1995-01-01' AND date '1996-12-31' AND p_type = 'type 7'
GROUP BY 1

-- h9
SELECT n_name, extract(year FROM o_orderdate) AS year,
  sum(l_extendedprice * (1 - l_discount) - ps_supplycost * l_quantity) AS profit
FROM part, supplier, lineitem, partsupp, orders, nation
WHERE s_suppkey = l_suppkey AND ps_suppkey = l_suppkey AND ps_partkey = l_partkey AND p_partkey = l_partkey
  AND o_orderkey = l_orderkey AND s_nationkey = n_nationkey AND p_name LIKE '%colour7%'
GROUP BY 1, 2

-- h10
SELECT c_custkey, c_name, n_name, sum(l_extendedprice * (1 - l_discount)) AS revenue
FROM customer, orders, lineitem, nation
WHERE c_custkey = o_custkey AND l_orderkey = o_orderkey AND o_orderdate >= date '1993-10-01'
  AND o_orderdate < date '1994-01-01' AND l_returnflag = 'R' AND c_nationkey = n_nationkey
GROUP BY 1, 2, 3

-- chain planners
SELECT r_name, n_name, date_trunc('month', o_orderdate::timestamp) AS month, sum(l_extendedprice) AS revenue
FROM lineitem JOIN orders ON o_orderkey = l_orderkey JOIN customer ON c_custkey = o_custkey
JOIN nation ON n_nationkey = c_nationkey JOIN region ON r_regionkey = n_regionkey
GROUP BY 1, 2, 3

-- down
SELECT r_name, n_name, date_trunc('month', o_orderdate::timestamp) AS month, sum(l_extendedprice) AS revenue
FROM region JOIN nation ON r_regionkey = n_regionkey JOIN customer ON n_nationkey = c_nationkey
JOIN orders ON c_custkey = o_custkey JOIN lineitem ON o_orderkey = l_orderkey
GROUP BY 1, 2, 3

-- flake
SELECT n_name, c_mktsegment, p_type, sum(l_extendedprice) AS revenue
FROM lineitem JOIN orders ON o_orderkey = l_orderkey JOIN customer ON c_custkey = o_custkey
JOIN part ON p_partkey = l_partkey JOIN supplier ON s_suppkey = l_suppkey JOIN nation ON n_nationkey = s_nationkey
WHERE n_name = 'nation 3'
GROUP BY 1, 2, 3

-- lefts planners
SELECT r_name, n_name, date_trunc('month', o_orderdate::timestamp) AS month, sum(l_extendedprice) AS revenue
FROM lineitem LEFT JOIN orders ON o_orderkey = l_orderkey LEFT JOIN customer ON c_custkey = o_custkey
LEFT JOIN nation ON n_nationkey = c_nationkey LEFT JOIN region ON r_regionkey = n_regionkey
GROUP BY 1, 2, 3
