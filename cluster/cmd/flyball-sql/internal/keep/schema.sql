-- The objects that release 0.6.0 uses, too. They stay as they are, so that a deploy can be rolled back.
CREATE SCHEMA flyball_keep;

CREATE TABLE flyball_keep.jobs (
    name text PRIMARY KEY,
    id int NOT NULL UNIQUE,
    directory text NOT NULL, -- of the state, or '' for this schema
    publication text NOT NULL,
    script text NOT NULL,
    version bigint NOT NULL, -- rises with each change of the script, and with each new table
    stamp text NOT NULL      -- only for release 0.6.0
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
-- transaction that writes its results.
--
-- Invariant: unless it is held back, each table of a job has all transactions that had committed when the job's mark
-- was drawn. The mark commits later than these, and a job reads commits in order. Marks may commit out of their order,
-- because a higher one was drawn later and so proves more. Callers only insert, so none waits for another.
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
