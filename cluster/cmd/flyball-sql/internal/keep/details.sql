-- The tables that a start adds to those of schema.sql. It alters none that a waiting caller has locked.

CREATE TABLE flyball_keep.job_details (
    job text PRIMARY KEY REFERENCES flyball_keep.jobs ON DELETE CASCADE,
    version bigint NOT NULL,  -- the details are void if the job has another, as after a revision by release 0.6.0
    revision bigint NOT NULL, -- rises also if the script stays
    ledger text NOT NULL,     -- its schema, or '' for those of the tables

    -- The processes of the job report the rest.
    seen_at timestamptz,
    pause interval NOT NULL DEFAULT '0', -- between paced commits
    warning text NOT NULL DEFAULT ''
);

CREATE TABLE flyball_keep.view_details (
    name text PRIMARY KEY REFERENCES flyball_keep.views ON DELETE CASCADE,
    step text NOT NULL,             -- that writes the table
    stamp text NOT NULL,            -- see the function stamps
    digest text NOT NULL,           -- of the definitions that the table follows
    since bigint NOT NULL,          -- the first version of the script with these
    follows_query boolean NOT NULL, -- of the table views, in place of the view
    accepts int NOT NULL,           -- of the differences from PostgreSQL: 0 for none, 1 for the order of text, 2 for all
    is_secured boolean NOT NULL,    -- it reads a table with row security, and its rows do not depend on the reader
    is_refused boolean NOT NULL,    -- it is suspended because the table has refused a commit
    table_schema text NOT NULL,
    table_name text NOT NULL,
    columns text[],                 -- of the table that are not the user's own
    successor regclass,             -- the table with other columns that is being built
    warning text NOT NULL,

    -- The processes of the job report the rest.
    doubt_mark bigint NOT NULL DEFAULT 0, -- without it, the table is behind from doubt_at on
    doubt_at timestamptz,
    bad_row text NOT NULL DEFAULT '',
    bad_row_redacted text NOT NULL DEFAULT '',
    amplification text NOT NULL DEFAULT ''
);

-- The tables whose results were held back when their job wrote its row of progress, each with the last row before that.
CREATE TABLE flyball_keep.holds (
    job text REFERENCES flyball_keep.jobs ON DELETE CASCADE,
    step text,
    version bigint,
    mark bigint,
    as_of timestamptz,
    began timestamptz NOT NULL DEFAULT clock_timestamp(),
    PRIMARY KEY (job, step)
);

CREATE FUNCTION flyball_keep.note_holds() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    held jsonb := coalesce(nullif(current_setting('flyball.held', true), ''), '[]'); -- the sink sets it
BEGIN
    DELETE FROM flyball_keep.holds WHERE job = NEW.job AND NOT held ? step;
    IF held <> '[]' THEN
        INSERT INTO flyball_keep.holds
        SELECT name, step, OLD.version, OLD.mark, OLD.as_of FROM flyball_keep.jobs, jsonb_array_elements_text(held) step
        WHERE name = NEW.job ON CONFLICT DO NOTHING;
    END IF;
    RETURN NULL;
END $$;

-- The stamp of a view changes with the entries of the catalog that its part of the script is written from.
CREATE FUNCTION flyball_keep.stamps(names text[]) RETURNS TABLE (view_name text, stamp text)
LANGUAGE plpgsql STABLE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan SET jit = off AS $$
BEGIN
    RETURN QUERY
    WITH chosen AS (
        SELECT v.*, (relations || source || target)::oid[] AS reached, functions <> '{}' OR follows_query AS binds_late
        FROM flyball_keep.views v LEFT JOIN flyball_keep.view_details USING (name) WHERE name = ANY (names)
    ), schemas AS (
        SELECT oid, xmin AS born FROM pg_namespace WHERE nspname !~ '^pg_(toast|temp)'
    ), candidates AS (
        -- The names in a function's text or a stored query are looked up at each use, so any new object may take one.
        SELECT sum(born::text::int8) AS digest FROM (
            TABLE schemas
            UNION ALL SELECT pronamespace, xmin FROM pg_proc WHERE oid >= 16384 AND prokind <> 'p'
            UNION ALL SELECT oprnamespace, xmin FROM pg_operator WHERE oid >= 16384
            UNION ALL SELECT typnamespace, xmin FROM pg_type WHERE oid >= 16384 AND typtype IN ('d', 'e')
        ) o WHERE o.oid IN (SELECT oid FROM schemas)
    ), parts AS MATERIALIZED (
        SELECT c.oid, concat_ws(',', c.oid, relnamespace::regnamespace, relname, relowner, relrowsecurity,
            relforcerowsecurity, relreplident, relpersistence, has_table_privilege(c.oid, 'SELECT'),
            has_schema_privilege(relnamespace, 'USAGE'),
            (SELECT sum(r.oid::int8) FROM pg_publication_rel r JOIN pg_publication p ON p.oid = prpubid
                WHERE prrelid = c.oid AND pubname IN (SELECT publication FROM flyball_keep.jobs)),
            CASE relkind WHEN 'r' THEN (SELECT count(*) FROM pg_inherits WHERE inhparent = c.oid) END,
            CASE relkind WHEN 'm' THEN (SELECT rolsuper OR rolbypassrls FROM pg_roles WHERE oid = relowner) END,
            (SELECT sum(xmin::text::int8) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0),
            (SELECT sum(indexrelid::int8) FROM pg_index WHERE indrelid = c.oid AND indisunique),
            (SELECT sum(indexrelid::int8) FROM pg_index WHERE indrelid = c.oid AND indisreplident),
            (SELECT sum(xmin::text::int8) FROM pg_rewrite WHERE ev_class = c.oid)) AS part
        FROM pg_class c WHERE c.oid = ANY (ARRAY(SELECT unnest(reached) FROM chosen))
    )
    SELECT name, md5(concat_ws(';',
        ARRAY(SELECT (SELECT oid FROM pg_class WHERE relname = p[2]::name -- to_regclass would need USAGE on the schema
            AND relnamespace = to_regnamespace(quote_ident(p[1]))) FROM unnest(ARRAY[source_name, name]) n, parse_ident(n) p),
        CASE WHEN binds_late THEN (TABLE candidates) END,
        CASE WHEN binds_late THEN (SELECT sum(other.oid::int8) FROM pg_class c JOIN pg_class other USING (relname)
            WHERE c.oid = ANY (reached) AND other.relpersistence <> 't') END,
        ARRAY(SELECT part FROM parts WHERE oid = ANY (reached) ORDER BY oid),
        (SELECT sum(xmin::text::int8) FROM pg_proc WHERE oid = ANY (functions)),
        (SELECT sum(xmin::text::int8) FROM pg_depend
            WHERE refclassid = 'pg_class'::regclass AND refobjid = target AND classid <> refclassid),
        (SELECT sum(xmin::text::int8) FROM pg_enum),
        ARRAY(SELECT setconfig::text FROM pg_db_role_setting
            WHERE setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
                AND setrole IN (0, quote_ident(current_user)::regrole::oid) ORDER BY setdatabase, setrole)))
    FROM chosen;
END $$;
