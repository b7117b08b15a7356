CREATE SCHEMA flyball_keep;

CREATE TABLE flyball_keep.jobs (
    name text PRIMARY KEY,
    id int NOT NULL UNIQUE,
    directory text NOT NULL, -- of the state, or '' for this schema
    publication text NOT NULL,
    script text NOT NULL,
    version bigint NOT NULL, -- rises with each change of the script, and with each new table
    stamp text NOT NULL      -- of the catalog from which the script was written
);

-- Columns of type regclass follow a renamed relation and survive a dump, but keep no migration from dropping it.
CREATE TABLE flyball_keep.views (
    name text PRIMARY KEY,         -- that the view had first
    job text NOT NULL REFERENCES flyball_keep.jobs ON DELETE CASCADE,
    source regclass,               -- the view, unless it is dropped
    source_name text NOT NULL,     -- its latest name
    target regclass NOT NULL,
    query text NOT NULL,           -- with the definitions in place of nested views
    relations regclass[] NOT NULL, -- that it reaches
    functions oid[] NOT NULL,
    problem text NOT NULL,         -- why the table no longer follows the view, or ''
    is_closed boolean NOT NULL,    -- the rows have come to depend on the reader
    is_suspended boolean NOT NULL, -- the script leaves the table out, so no mark vouches for it
    granted jsonb[] NOT NULL DEFAULT '{}'
);

-- The schemas that had no table flyball_ledger before.
CREATE TABLE flyball_keep.ledgers (schema name PRIMARY KEY);

-- Each job reads the marks along with the user's tables. It writes the highest one to its row of progress, in the
-- transaction that writes its results, and only if none of them is held back.
--
-- Invariant: the tables of a job have all transactions that had committed when its mark was drawn. The mark commits
-- later than these, and a job reads commits in order. Marks may commit out of their order, because a higher one was
-- drawn later and so proves more. Callers only insert, so none waits for another.
CREATE TABLE flyball_keep.marks (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    at timestamptz NOT NULL DEFAULT clock_timestamp(),
    is_probe boolean NOT NULL DEFAULT false
);
CREATE TABLE flyball_keep.progress (job text PRIMARY KEY, version bigint, mark bigint, as_of timestamptz);

-- The value of now() in the latest commit of a job, while a mark is a probe.
CREATE TABLE flyball_keep.clocks (job text PRIMARY KEY, clock timestamptz);

CREATE FUNCTION flyball_keep.mark() RETURNS bigint LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
    AS 'INSERT INTO flyball_keep.marks DEFAULT VALUES RETURNING id';

CREATE VIEW flyball_keep.positions AS
SELECT j.name AS job, coalesce(p.mark, 0) AS mark, p.as_of, EXISTS (
    SELECT FROM pg_locks l JOIN pg_database d ON d.oid = l.database AND d.datname = current_database()
    WHERE (locktype, classid, objid, objsubid) = ('advisory', x'6b656570'::int::oid, j.id::oid, 2)
) AS is_running
FROM flyball_keep.jobs j LEFT JOIN flyball_keep.progress p ON p.job = j.name AND p.version = j.version;

CREATE VIEW flyball_keep.status AS
SELECT coalesce(nullif(target, 0)::regclass::text, name) AS live_table, job,
    CASE WHEN NOT is_running THEN 'stopped'
        WHEN problem <> '' THEN 'outdated'
        WHEN as_of IS NULL THEN 'loading'
        WHEN as_of < clock_timestamp() - interval '20 s' THEN 'behind'
        ELSE 'live'
    END AS state,
    CASE WHEN NOT is_suspended THEN as_of END AS as_of,
    CASE WHEN NOT is_suspended THEN clock_timestamp() - as_of END AS age, nullif(problem, '') AS problem
FROM flyball_keep.views JOIN flyball_keep.positions USING (job);

-- A procedure that commits can have neither SECURITY DEFINER nor SET.
CREATE PROCEDURE flyball_keep.flyball_wait(timeout interval DEFAULT '10 s', job text DEFAULT NULL,
    live_table regclass DEFAULT NULL)
LANGUAGE plpgsql AS $$
DECLARE
    began timestamptz := clock_timestamp();
    wanted bigint;
    in_block text;
    late text;
    what text;
    outdated flyball_keep.status[];
    one flyball_keep.status;
BEGIN
    -- COMMIT always fails beside a handler. Only the message, in the server's language, tells whether it would fail
    -- without one, too.
    BEGIN
        EXECUTE 'DO ''BEGIN COMMIT; END''';
    EXCEPTION WHEN invalid_transaction_termination THEN
        in_block := SQLERRM;
    END;
    BEGIN
        COMMIT;
    EXCEPTION WHEN invalid_transaction_termination THEN
        IF SQLERRM = in_block THEN
            RAISE active_sql_transaction USING MESSAGE = 'flyball_wait cannot run inside a transaction block',
                HINT = 'Commit first, then send CALL flyball_wait() as a single statement in autocommit mode.';
        END IF;
    END;
    IF live_table IS NOT NULL THEN
        SELECT coalesce(min(s.job), '') INTO job FROM flyball_keep.status s
        WHERE s.live_table = flyball_wait.live_table::text AND s.job = coalesce(flyball_wait.job, s.job);
    END IF;
    IF timeout IS NULL OR NOT EXISTS (
        SELECT FROM flyball_keep.positions p WHERE p.job = coalesce(flyball_wait.job, p.job)
    ) THEN
        RAISE invalid_parameter_value USING
            MESSAGE = 'flyball_wait takes a timeout that is not NULL, and a table or a job in flyball_keep.status';
    END IF;

    COMMIT;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED, READ WRITE;
    SET LOCAL synchronous_commit = local; -- the server sends only what it has flushed
    wanted := flyball_keep.mark();
    COMMIT;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    LOOP
        PERFORM pg_sleep(least(0.002 + extract(epoch FROM clock_timestamp() - began) / 20, 0.1));
        SELECT min(p.job), ARRAY( -- in one snapshot, because a revision may resume a table
            SELECT s FROM flyball_keep.status s WHERE problem IS NOT NULL AND s.job = coalesce(flyball_wait.job, s.job)
                AND s.live_table = coalesce(flyball_wait.live_table::text, s.live_table)
        ) INTO late, outdated FROM flyball_keep.positions p
        WHERE p.mark < wanted AND p.job = coalesce(flyball_wait.job, p.job);
        EXIT WHEN late IS NULL;
        IF clock_timestamp() - began >= timeout THEN
            SELECT CASE WHEN NOT is_running THEN 'is stopped; start flyball-sql keep'
                WHEN as_of IS NULL THEN 'has no complete result yet; see the output of flyball-sql keep'
                ELSE 'is behind, or a failing row holds its results back; see the output of flyball-sql keep'
            END INTO what FROM flyball_keep.positions p WHERE p.job = late;
            RAISE query_canceled USING MESSAGE = format('flyball_wait timed out: job "%s" %s', late, what);
        END IF;
    END LOOP;
    FOREACH one IN ARRAY outdated LOOP
        IF one.as_of IS NULL THEN
            RAISE object_not_in_prerequisite_state USING
                MESSAGE = format('%s is no longer updated: %s', one.live_table, one.problem),
                HINT = 'To wait for another table, send CALL flyball_wait(live_table => ''NAME'').';
        END IF;
        RAISE WARNING '% no longer follows its view: %', one.live_table, one.problem;
    END LOOP;
    COMMIT;
END $$;
