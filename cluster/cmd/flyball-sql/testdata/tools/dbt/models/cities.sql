SELECT city, sum(price) AS total FROM public.orders GROUP BY city
