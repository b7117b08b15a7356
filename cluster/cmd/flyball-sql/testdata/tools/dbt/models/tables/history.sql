{{ config(materialized='incremental', unique_key='id') }}
SELECT id, city, price FROM public.orders
{% if is_incremental() %} WHERE id >= (SELECT max(id) FROM {{ this }}) {% endif %}
