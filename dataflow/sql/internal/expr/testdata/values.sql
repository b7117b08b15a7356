-- Each line is a list of expressions that PostgreSQL computes without an error.
1, -2147483648, 2147483648, 9223372036854775808, 1.50, 1e3, 1.5e-3, 0x1f, 0xffffffffff, 1_000, 'a', NULL, true
' 12 '::int, '+0b101'::int2, '1_0'::int8, '010'::int, '.5'::numeric, '5.'::numeric, '-0.0'::numeric, '1_0.0_1e+1'::numeric
'YES'::bool, ' of '::bool, 'tr'::bool, '-inf'::float4, '1e-310'::float8, 'a\\\001'::bytea, '\xDE ad'::bytea, 1e-300 * 10
'{ a b , "c,\"" ,null,"null",\ x\ }'::text[], '{ }'::int[], '{1.26}'::numeric(2,1)[], ARRAY[1, '2', 3.5], ARRAY[]::date[]
ARRAY['1', 2.6]::int[], ARRAY[NULL], (ARRAY[1,2,3])[2:], (ARRAY[1,2,3])[:1.6], ('{"a":[5,6]}'::jsonb)['a'][-1]
' {"b" : 1, "aa":[ 1E2,-0 ,0.10],"b":"\u00e9\ud83d\ude00\/\u0001"} '::jsonb, '[1e-3]'::jsonb, '1.5'::jsonb::int
'Jan 8, 1999'::date, '8-Jan-1999'::date, '1/8/1999'::date, '19990108'::date, '1999/1/8'::date, '5874897-12-31'::date
'20240131T101112Z'::timestamptz, 'Tue, 05 Mar 2024 10:00:00 GMT'::timestamptz, 'Tue Mar 5 10:00:00 2024 PST'::timestamptz
'2024-01-31 12:05 am'::timestamp, '2024-01-31 24:00:00'::timestamp, '2016-12-31 23:59:60'::timestamp, '4714-11-24 BC'::timestamp
'2024-01-31T01:02:03.1234567+0530'::timestamptz, '2024-07-01 1:2 Europe/Isle_of_Man'::timestamptz, '2024-07-01 10:00 -3'::timestamp
interval '90' day, interval '1' year, interval '1.5' hour, interval '1 2' day to hour, interval '1.26' second(1), interval '1-2'
'@ 1h30m ago'::interval, 'P1Y2M3W4DT5H6M7.5S'::interval, '-1 2:03:04.5'::interval, '1:2.5'::interval, '1.75 mons .5 w'::interval
date '1998-12-01' - interval '90' day, date '1995-01-31' + interval '1' month < date '1995-03-01', date(timestamp '2024-01-02 03:04')
timestamptz '2024-03-09 12:00' + '1 day', timestamptz '2024-03-09 12:00' + '24 h', timestamp '2024-07-01' AT TIME ZONE 'Asia/Tokyo'
extract(year FROM date '2024-01-01'), make_interval(1, days => 3, secs => 1.5), make_timestamptz(2024, 3, 10, 2, 30, 1.5, '+02')
to_date('05 dec 2000', 'DD Mon YYYY'), to_date('20240131', 'YYYYMMDD'), to_date('1/2/69', 'MM-DD-YY'), to_date('2024', 'YYYY-MM')
to_timestamp('2024-01-31T10:11:12.5-05:30', 'YYYY-MM-DD"T"HH24:MI:SS.MSTZH:TZM'), to_timestamp('2000 -10', 'YYYY TZH')
to_timestamp('10/Oct/2000:13:55:36 -0700', 'DD/Mon/YYYY:HH24:MI:SS TZHTZM'), to_timestamp('2000-10', 'YYYY TZH'), to_timestamp('2000 -10', 'YYYY  TZH')
to_timestamp(' Friday,  March 1st 2024 12:30 am', 'Day, Month DDth YYYY HH:MI PM'), to_timestamp('2024 1.25 +3:30', 'YYYY SS.US OF')
NULL::bool AND false, NULL::bool AND true, NULL::bool OR true, NULL::bool OR 'f', NOT NULL::bool, false::bool AND 1 / 0 = 1
NULL::bool IS TRUE, NULL::bool IS NOT FALSE, NULL IS UNKNOWN, true::bool IS NOT UNKNOWN, false::bool IS FALSE, 'a' IS NULL
1::int IS DISTINCT FROM 1.0, NULL::int IS DISTINCT FROM 1, NULL IS NOT DISTINCT FROM NULL, (1, NULL) IS NULL, (1, NULL) IS NOT NULL
CASE WHEN 1::int = 1 THEN 1 ELSE 1 / 0 END, CASE WHEN NULL THEN 'a' END, CASE 2::int WHEN 1 THEN 1 WHEN 2.0 THEN 2.5 ELSE 3 END
CASE NULL::int WHEN NULL THEN 1 ELSE 2 END, CASE 'a' WHEN 'a' THEN 1 END, coalesce(NULL::int, 2::int8, 1 / 0), coalesce(NULL, NULL)
coalesce(1.5::numeric(2,1), '1.234'), greatest(1::int, NULL, 2.5), least('b', 'a'::text), greatest(1::real, 2::numeric)
nullif(1::int, 1), nullif(1::int, 2.0), nullif(1::int2, 2::int8), nullif(1::real, 2), nullif(1, 2::real), nullif('a', NULL)
1::int IN (1, 2), 3::int IN (1, NULL), 3::int NOT IN (1, 2), NULL::int IN (1, 2), 1::int IN (1.0, 2), 1::int IN (2, 1::int8)
'a' IN ('a', 'b'), 0.1::real IN (0.1, 2), 0.1::real IN (0.1), 1::int IN (NULL::int, 2::int), 'ab'::varchar(2) IN ('abc', 'ab')
'1 day'::interval IN ('24 h', '1 s'), (1::int, 'a') IN ((1, 'b'), (1, 'a')), (1::int, 2) NOT IN ((1, NULL), (3, 4))
2::int BETWEEN 1 AND 2.5, 2::int NOT BETWEEN 3 AND NULL, 2::int BETWEEN SYMMETRIC 3 AND 1, 2::int NOT BETWEEN SYMMETRIC 3 AND 4
(1::int, 2) < (1, 3), (1::int, NULL) < (2, 1), (NULL::int, 1) <= (1, 0), (1::int, 2) >= (1, 2), (1::int, NULL) <> (2, 1), (1, NULL) IS DISTINCT FROM (1, NULL)
1::int = ANY ('{1,2}'), 1::int <> ALL (ARRAY[2, NULL]), NULL::int = ANY ('{}'), 1::int < ALL ('{2,3.5}'::numeric[]), 1 = ANY (NULL::int[])
'ab'::text LIKE ANY (ARRAY['x%', 'a%']), 'ab' NOT ILIKE ALL ('{x%,A%}'::text[]), 1.0 = ANY ('{1}'::int[]), 1::int = ALL ('{1,NULL}')
'a%'::text LIKE 'a#%' ESCAPE '#', 'a\' LIKE 'a\' ESCAPE '', 'aba'::text LIKE 'ab%ba', 'abc'::text SIMILAR TO '%(b|d)_', 'a.' NOT SIMILAR TO '[%a].'
substring('13-555'::text FROM 1 FOR 2), substring('abc' FOR 2), trim(BOTH 'x' FROM 'xax'), trim(LEADING FROM ' a'), position('b' IN 'abc'), overlay('abc' PLACING 'x' FROM 2)
(regexp_match('a=1&channel_id=77&b'::text, '(&|^)channel_id=([^&]*)'))[2], regexp_match('id=7', '(^|&)id=(\d+)'), substring('<a><b>' FROM '<(.*?)>')
regexp_replace('abc', 'b*', 'X', 'g'), regexp_replace(E'a\na', '^a', 'X', 'gn'), 'É' ~ '(?i)\u00e9', 'हिंदी' ~ '^\w+$', '-' ~ '(?n)[^-a]'
format('%2$s|%1$-4s|%4s|%%|%L', 'é', true, NULL), 'a' || 1 || true, ARRAY[1] || 2.5, ARRAY[1] || '{2}', concat(1, NULL, true), pg_typeof(1.5)::text
jsonb_build_object('a', 1, 2, ARRAY[1.5], 'a', NULL), jsonb_set('{"a":[1,{}]}', '{a,-1,b}', '2'), '{"a":[1,2]}'::jsonb #- '{a,0}', '{"a":[1,"x"]}'::jsonb #>> '{a,1}'
pg_input_is_valid('12', 'integer'), pg_input_is_valid('x'::text, 'date'), pg_input_is_valid('100', 'numeric(3,1)')
0.908 * 1234::int8, 100.00 * 1::numeric / 3, 2 ^ 10, 2.0 ^ 100, 1.05 ^ -2.5, floor(log(1000::float8)), round(2.5), round(5), -7 / 2, -7 % 2
generate_series(timestamptz '2024-03-09', '2024-03-12', '1 day')
generate_series(9223372036854775806, 9223372036854775807)
1.25 IN (1.5::numeric(2,1), 1.25), 1.25 = ANY ('{1.25}'::numeric(2,1)[]), CASE 1.25 WHEN 1.3::numeric(2,1) THEN 1 END
'2024-07-01 12:00 America/Lima'::timestamptz, '2024-07-01 12:00 pm America/Lima'::timestamptz, '2024-07-01 12:00 CST'::timestamptz
power(-1.0, 'NaN'), power(1.0, 'NaN'), power(-1.0, 'Infinity'), power('NaN', 0.0), power('5e-324'::float8, 0.66)
ROW(1, 'a b', NULL, '', 'q"\', ARRAY[1,2], ROW(true, 'x,y')), (ROW(1, 2.0)).f2, ROW(1, 'a'::text)::text
to_json(ROW(1, ARRAY[ROW(1e20::float8)], json '{"b":1, "a":2}')), to_jsonb(ARRAY[ROW(json '{"b":1,"a":1e2}', 'epoch'::timestamptz)])
coalesce(ROW(1, NULL::int)) IS NULL, coalesce(ROW(1, NULL::int)) IS NOT NULL, coalesce(ROW(NULL::int)) IS NULL, ROW(ROW(NULL)) IS NULL
'A'::citext = 'a', 'A'::citext = 'a'::text, 'A'::citext = 'a'::varchar(3), 'A'::citext IN ('a', 'b'), 'A'::citext IN ('a'::text, 'b')
'A'::citext = ANY ('{a}'), 'A'::citext = ANY ('{a}'::text[]), nullif('A'::citext, 'a'), nullif('A'::citext, 'a'::text), 'A'::citext LIKE 'a'
' true '::json #> '{}', ' 1 '::json #>> '{}', ' "a" '::json #> '{}', ' "a" '::json #>> '{}', ' null '::json #>> '{}', ' [1 ] '::json #> '{}'
'ab' LIKE 'A%'::citext, 'ab' NOT LIKE 'A%'::citext, 'ab' ~ 'A'::citext, 'ab' !~ 'A'::citext, 'ab'::text LIKE 'A%'::citext, 'ab'::citext ~ 'A'::citext
coalesce('A'::citext, 'a'::text), greatest('B'::citext, 'a'), CASE 'A'::citext WHEN 'a' THEN 1 END, 'A'::public.citext OPERATOR(public.=) 'a'
'a'::char(3) = 'a '::text, 'a'::char(3) = 'a '::varchar(3), 'a'::char(3) IN ('a ', 'b'), coalesce('a'::char(3), 'b'::text), 'abc'::char
CASE WHEN true THEN 'a'::char(3) ELSE 'b'::text END, CASE WHEN true THEN 'a '::text ELSE 'b'::char(3) END, jsonb_build_object('a'::char(3), 'b'::char(3))
greatest('low'::enum, 'high'), 'low'::enum BETWEEN 'low' AND 'high', 'low'::enum < ALL ('{high}'), 'low'::enum IN ('high', 'low'), 'a'::name = 'a'
'B' COLLATE "C" < 'a', 'a'::text COLLATE ucs_basic, current_setting('TimeZone'), '10.0.0.1'::inet::text, concat('::1'::inet), 1::oid = 1
jsonb_extract_path_text('{"a":{"b":1}}', VARIADIC ARRAY['a'::text, 'b']), (date '2024-01-01', date '2024-02-01') OVERLAPS (date '2024-01-31', interval '1 day')
inet '10.1.2.3' << cidr '10.0.0.0/8', (cidr '1.2.3.4/32')::inet, (cidr 'fc00::/7')::text, inet '::1' = cidr '::1/128'
