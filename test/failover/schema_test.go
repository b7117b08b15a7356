//go:build linux

package failover

import (
	"fmt"
	"strconv"
	"strings"
)

// schema adds to the tables of examples/service.
const schema = `
CREATE VIEW usage AS SELECT e.customer, sum(e.units) AS used, p.quota
	FROM events e JOIN customers c ON c.name = e.customer JOIN plans p ON p.name = c.plan GROUP BY 1, 3;
ALTER TABLE plans REPLICA IDENTITY FULL;
ALTER TABLE customers REPLICA IDENTITY FULL;
ALTER TABLE events REPLICA IDENTITY FULL;
UPDATE plans SET quota = 1e12 WHERE name = 'pro';
CREATE TABLE sums (customer text PRIMARY KEY, used bigint);
CREATE TABLE copies (customer text, units bigint);

CREATE SCHEMA judge;
CREATE TABLE judge.writes (newest int PRIMARY KEY);
CREATE TABLE judge.shown (
	n bigserial PRIMARY KEY, xid xid8, is_appended bool, state text, at timestamptz, UNIQUE (xid, is_appended));

-- The last statement of a transaction leaves the state that readers see.
CREATE FUNCTION judge.record() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE shown text;
BEGIN
	EXECUTE TG_ARGV[1] INTO shown;
	INSERT INTO judge.shown VALUES (DEFAULT, pg_current_xact_id(), TG_ARGV[0]::bool, shown, clock_timestamp())
		ON CONFLICT (xid, is_appended) DO UPDATE SET state = excluded.state, at = excluded.at;
	RETURN NULL;
END $$`

// A target is a table that a subject writes. Both queries return a state.
type target struct{ table, shown, truth string }

// targets returns the subject's table of totals, and the one that it appends to, if any.
func (s subject) targets() []target {
	const sums, usage = "SELECT customer, used FROM usage", "SELECT customer, used, quota FROM usage"
	of := func(table, shown, truth string) target {
		const format = `SELECT coalesce(string_agg(btrim(r::text, '()'), ' ' ORDER BY r::text), '') FROM (%s) r`
		return target{table, fmt.Sprintf(format, shown), fmt.Sprintf(format, truth)}
	}
	switch {
	case s.program == keep:
		return []target{of("usage_live", "SELECT customer, used, quota FROM public.usage_live", usage)}
	case s.program == service:
		return []target{
			of("totals", "SELECT customer, sum(used), quota FROM public.totals GROUP BY 1, 3", usage),
			of("charges", "SELECT customer, count(*) FROM public.charges GROUP BY 1",
				"SELECT customer, 1 FROM usage WHERE used > quota"),
		}
	case s.readsRows:
		return []target{of("sums", "TABLE public.sums", sums)}
	}
	return []target{
		of("sums", "TABLE public.sums", sums),
		of("copies", "SELECT customer, sum(units) FROM public.copies GROUP BY 1", sums),
	}
}

// The indexes of a subject's targets.
const (
	totals = iota
	appended
)

// Events are numbered from 0, and no number is used twice. Each customer has a range of them.
const eventsPerCustomer = 16

func customerOf(event int) string { return fmt.Sprintf("%04d", event/eventsPerCustomer) }
func unitsOf(event int) int64     { return 1 << (2 * (event % eventsPerCustomer)) }

// A state is the content of a target, such as "0000,1365 0001,5". Each row begins with a customer and their units. A
// charge counts as the first event of its customer.
type state string

// counts returns how often the state has counted each event. Counts above 3 look like other events.
func (s state) counts() map[int]int {
	counts := map[int]int{}
	for row := range strings.FieldsSeq(string(s)) {
		columns := strings.Split(row, ",")
		customer, _ := strconv.Atoi(columns[0])
		units, err := strconv.ParseUint(columns[1], 10, 64)
		if err != nil || units == 0 {
			counts[-1]++ // no event
		}
		for event := customer * eventsPerCustomer; units > 0; event, units = event+1, units/4 {
			if units%4 > 0 {
				counts[event] += int(units % 4)
			}
		}
	}
	return counts
}

// newest returns the highest event that the state has counted, or -1.
func (s state) newest() int {
	newest := -1
	for event := range s[strings.LastIndexByte(string(s), ' ')+1:].counts() {
		newest = max(newest, event)
	}
	return newest
}
