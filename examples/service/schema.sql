-- Replicas start at the same time, and each runs this file in one transaction.
SELECT pg_advisory_xact_lock(hashtext('schema of the service'));

CREATE TABLE IF NOT EXISTS plans (name text PRIMARY KEY, quota bigint NOT NULL);
CREATE TABLE IF NOT EXISTS customers (name text PRIMARY KEY, plan text NOT NULL REFERENCES plans);
CREATE TABLE IF NOT EXISTS events (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	customer text NOT NULL REFERENCES customers,
	units bigint NOT NULL,
	at timestamptz NOT NULL DEFAULT now(),
	idempotency_key text,
	UNIQUE (customer, idempotency_key)
);

-- The flow writes these two.
CREATE TABLE IF NOT EXISTS totals (customer text, month text, used bigint, quota bigint, PRIMARY KEY (customer, month));
CREATE TABLE IF NOT EXISTS charges (customer text, month text, quota bigint);

INSERT INTO plans VALUES ('free', 100), ('pro', 10000) ON CONFLICT DO NOTHING;
INSERT INTO customers VALUES ('ann', 'free'), ('bob', 'pro') ON CONFLICT DO NOTHING;
