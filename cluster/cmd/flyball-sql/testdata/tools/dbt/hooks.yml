# Appended to dbt_project.yml, this lets keep follow each table that dbt builds anew.
models:
  shop:
    tables:
      +post-hook:
        - ALTER TABLE {{ this }} REPLICA IDENTITY FULL
        - DO $$BEGIN ALTER PUBLICATION flyball ADD TABLE {{ this }};
          EXCEPTION WHEN duplicate_object OR undefined_object THEN END$$
