-- All that any role may read or call.

-- The position of each table. Only the job's user sees the values of a bad row.
CREATE VIEW flyball_keep.tables AS
SELECT v.name, v.target, v.job, d.stamp,
    CASE WHEN pg_table_is_visible(v.target) IS NULL THEN v.name ELSE v.target::text END AS live_table, -- if it is dropped
    CASE WHEN p.version >= coalesce(d.since, j.version) THEN p.mark ELSE 0 END AS mark,
    CASE WHEN p.version >= coalesce(d.since, j.version) THEN p.as_of END AS as_of,
    d.successor IS NOT NULL AS is_replaced, v.is_suspended, h.began AS held_since, d.doubt_mark, d.doubt_at,
    nullif(v.problem, '') AS problem,
    CASE WHEN h.job IS NOT NULL THEN nullif(CASE
        WHEN pg_has_role((SELECT nspowner FROM pg_namespace WHERE nspname = 'flyball_keep'), 'USAGE') THEN d.bad_row
        ELSE d.bad_row_redacted END, '') END AS bad_row,
    nullif(concat_ws(E'\n', nullif(d.warning, ''), nullif(d.amplification, ''), nullif(jd.warning, '')), '') AS warning,
    coalesce(jd.pause, '0') AS pause, jd.seen_at
FROM flyball_keep.views v JOIN flyball_keep.jobs j ON j.name = v.job
LEFT JOIN flyball_keep.job_details jd ON jd.job = j.name AND jd.version = j.version
LEFT JOIN flyball_keep.view_details d ON d.name = v.name AND jd.job IS NOT NULL
LEFT JOIN flyball_keep.holds h ON h.job = v.job AND h.step = d.step
LEFT JOIN flyball_keep.progress latest ON latest.job = v.job,
LATERAL (
    SELECT CASE WHEN h.job IS NULL THEN latest.version ELSE h.version END AS version,
        CASE WHEN h.job IS NULL THEN latest.mark ELSE h.mark END AS mark,
        CASE WHEN h.job IS NULL THEN latest.as_of ELSE h.as_of END AS as_of
) p;

-- A standby has none of the primary's advisory locks. It takes a job for stopped if that has not been seen for a while
-- before the last WAL, or before now if there is no more WAL to replay.
CREATE OR REPLACE VIEW flyball_keep.status AS
SELECT live_table, job,
    CASE WHEN NOT has_process THEN 'stopped'
        WHEN problem IS NOT NULL THEN 'outdated'
        WHEN t.as_of IS NULL OR is_replaced THEN 'loading'
        WHEN t.as_of < clock_timestamp() - greatest(interval '20 s', interval '15 s' + 1.5 * pause)
            OR held_since < clock_timestamp() - interval '1 s'
            OR t.mark < doubt_mark AND doubt_at < clock_timestamp() THEN 'behind'
        ELSE 'live'
    END AS state,
    shown.as_of, clock_timestamp() - shown.as_of AS age, coalesce(problem, bad_row) AS problem, warning
FROM flyball_keep.tables t JOIN flyball_keep.positions USING (job), LATERAL (
    SELECT CASE WHEN NOT (is_suspended OR is_replaced) THEN t.as_of END AS as_of,
        CASE WHEN NOT pg_is_in_recovery() THEN is_running
            WHEN EXISTS (TABLE pg_stat_wal_receiver) AND pg_last_wal_receive_lsn() <= pg_last_wal_replay_lsn()
                THEN (seen_at > clock_timestamp() - interval '20 s') IS TRUE
            ELSE (seen_at > coalesce(pg_last_xact_replay_timestamp(), seen_at) - interval '20 s') IS TRUE
        END AS has_process
) shown;

-- Invariant: flyball_wait returns only when each chosen table has been revised for all migrations before the call, and
-- then has a mark from after the call began. The stamp shows the first: it is stored with the revision, and was taken
-- before that read the catalog. A table whose definition has changed has no mark until the new script has committed.
-- Migrations that change rows but no definition are the source's part, which looks for them before each mark.
--
-- A procedure that commits can have neither SECURITY DEFINER nor SET.
CREATE OR REPLACE PROCEDURE flyball_keep.flyball_wait(timeout interval DEFAULT '10 s', job text DEFAULT NULL,
    live_table regclass DEFAULT NULL)
LANGUAGE plpgsql AS $$
DECLARE
    began timestamptz := clock_timestamp();
    marked timestamptz := '-infinity';
    wanted bigint;
    in_block text;
    chosen text[];
    unrevised text[];
    late record;
    why text;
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
    IF pg_is_in_recovery() THEN
        RAISE read_only_sql_transaction USING MESSAGE = 'flyball_wait cannot run on a standby',
            HINT = 'Call it on the primary, and read the table there.';
    END IF;

    LOOP
        -- A mark ends a pause between commits. A further one does so if the job has missed that, as in a restart.
        IF clock_timestamp() >= marked + interval '2 s' THEN
            COMMIT;
            SET TRANSACTION ISOLATION LEVEL READ COMMITTED, READ WRITE;
            SET LOCAL synchronous_commit = local; -- the server sends only what it has flushed
            wanted := least(wanted, flyball_keep.mark());
            marked := clock_timestamp();
        END IF;
        COMMIT; -- so the call holds no lock for long
        SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
        SET LOCAL plan_cache_mode = force_generic_plan;

        IF chosen IS NULL THEN -- by their names, because a table may be replaced
            SELECT array_agg(t.name) INTO chosen FROM flyball_keep.tables t
            WHERE t.job = coalesce(flyball_wait.job, t.job) AND t.target = coalesce(flyball_wait.live_table, t.target);
            IF timeout IS NULL OR chosen IS NULL THEN
                RAISE invalid_parameter_value USING MESSAGE =
                    'flyball_wait takes a timeout that is not NULL, and a table or a job in flyball_keep.status';
            END IF;
            unrevised := chosen;
        END IF;
        IF unrevised <> '{}' THEN
            unrevised := ARRAY(SELECT t.name FROM flyball_keep.stamps(unrevised) s
                JOIN flyball_keep.tables t ON t.name = s.view_name WHERE t.stamp <> s.stamp);
        END IF;
        PERFORM pg_sleep(least(0.002 + extract(epoch FROM clock_timestamp() - began) / 20, 0.1));

        -- Failures come last, so the other tables are current when one is reported.
        SELECT t.name, t.live_table, t.job, t.problem, t.bad_row, t.is_suspended, t.is_replaced, t.mark, t.held_since,
            t.name = ANY (unrevised) OR t.mark < wanted AND NOT t.is_suspended OR t.is_replaced AS may_come
        INTO late FROM flyball_keep.tables t
        WHERE t.name = ANY (chosen)
            AND (t.name = ANY (unrevised) OR t.mark < wanted OR t.is_replaced OR t.problem IS NOT NULL)
        ORDER BY may_come DESC, t.name LIMIT 1;
        EXIT WHEN NOT FOUND;
        IF NOT late.may_come THEN
            RAISE object_not_in_prerequisite_state USING MESSAGE = format('%s %s: %s', late.live_table,
                    CASE WHEN late.is_suspended THEN 'is no longer updated' ELSE 'no longer follows its view' END,
                    late.problem),
                HINT = 'To wait for another table, send CALL flyball_wait(live_table => ''NAME'').';
        END IF;
        CONTINUE WHEN clock_timestamp() - began < timeout;

        SELECT CASE WHEN NOT is_running THEN 'is stopped; start flyball-sql keep'
            WHEN late.name = ANY (unrevised) THEN format('has yet to follow a migration for %s: %s', late.live_table,
                coalesce(late.problem, 'another one may hold a lock'))
            WHEN late.bad_row IS NOT NULL THEN format('has a failing row for %s: %s', late.live_table, late.bad_row)
            WHEN late.is_replaced AND late.mark > 0 THEN format('waits for a lock, to replace %s', late.live_table)
            WHEN late.mark = 0 THEN format('has no complete result yet for %s; see its output', late.live_table)
            WHEN late.held_since IS NOT NULL THEN format('holds %s back, for a failing row or a table that it reads '
                'again; see its output', late.live_table)
            ELSE 'is behind; see the output of flyball-sql keep'
        END INTO why FROM flyball_keep.positions p WHERE p.job = late.job;
        RAISE query_canceled USING MESSAGE = format('flyball_wait timed out: job "%s" %s', late.job, why);
    END LOOP;
    COMMIT;
END $$;

-- These come last, so that writers do not wait while a reader delays the view above.
ALTER TABLE flyball_keep.marks ADD is_heartbeat boolean NOT NULL DEFAULT false; -- no caller waits for it
CREATE TRIGGER note_holds AFTER INSERT OR UPDATE OF version, mark ON flyball_keep.progress
    FOR EACH ROW EXECUTE FUNCTION flyball_keep.note_holds();
