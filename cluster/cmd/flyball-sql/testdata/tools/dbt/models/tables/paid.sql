{{ config(materialized='table') }}
SELECT id, city, price FROM public.orders WHERE price > 1
