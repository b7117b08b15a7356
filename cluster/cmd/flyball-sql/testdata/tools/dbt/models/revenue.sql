SELECT city, sum(price) AS total FROM {{ ref('paid') }} GROUP BY city
