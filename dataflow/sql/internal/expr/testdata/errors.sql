-- PostgreSQL fails for each of these expressions.
''::int; '1.0'::int; '1__0'::int; '--1'::int; '32768'::int2; 'o'::bool; '.'::numeric; '1e'::numeric; '-nan'::numeric
'1e131072'::numeric; '1e-400'::float8; '1e39'::real; '1_0'::float8; '\x1'::bytea; '\400'::bytea; 'a0eebc99'::uuid
'{a,}'::text[]; '{"a"b}'::text[]; '{a}}'::text[]; '{a\}'::text[]; ARRAY[]; ARRAY[1, true]; (1)[1]
'01'::jsonb; '"\u0000"'::jsonb; '"\ud83d"'::jsonb; '{"a":1,}'::jsonb; '"1"'::jsonb::int; to_jsonb('a'); cardinality(NULL)
'2023-02-29'::date; '0000-01-01'::date; '2024-01-01 24:00:01'::timestamp; '2024-01-01 10:00+16'::timestamptz
'2024-01-01 13:00 pm'::timestamp; '4714-11-23 BC'::date; '1 day 1 day'::interval; '1 2'::interval; '1:60'::interval
''::interval; '2147483648 days'::interval; to_date('2024-13', 'YYYY-MM'); to_timestamp('13', 'HH'); to_date('x', 'Mon')
abs('-2147483648'::int); '-2147483648'::int / -1; 1 AND true; '1' + '2'; 1 = 'a'::text; 1 || 2; 1 IN (true, false)
CASE WHEN true THEN 1 ELSE 'x' END; CASE 1 WHEN 1 THEN 1 ELSE true END; (1, 2) = (1, 2, 3); 1 + ANY ('{1}'); 1 = ANY (1)
1::numeric(0); 'a'::text(1); make_interval(1, years => 1); 'a' ~ '('; format('%d', 1); format('%s %s', 1); round(1::float8, 1)
'none'::enum; 'low'::enum = 'low'::text; 'none'::text::enum; json '1' = json '1'; '{'::json; '25:00'::time; 'a..b'::ltree
