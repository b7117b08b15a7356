{{ config(materialized='materialized_view') }}
SELECT city, sum(price) AS total FROM {{ ref('history') }} GROUP BY city
