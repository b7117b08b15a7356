-- The five hours in which an airport had the most late departures.
CREATE TABLE flights (date timestamp, delay int, origin text)
  WITH (connector = 'file', path = 'examples/flights/data/flights-sample.csv.gz', event_time = 'date');

CREATE VIEW hours AS
  SELECT origin, window_start AS hour, count(*) AS late, round(avg(delay)) AS minutes
  FROM tumble(flights, date, interval '1 hour')
  WHERE delay > 15
  GROUP BY origin, window_start;

SELECT *
FROM (SELECT row_number() OVER (ORDER BY late DESC, hour, origin) AS place, * FROM hours) ranked
WHERE place <= 5;
