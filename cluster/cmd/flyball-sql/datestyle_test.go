//go:build linux

package main

import (
	"path"
	"testing"
)

const datesAsText = `
CREATE TABLE dues (id serial PRIMARY KEY, due text);
INSERT INTO dues (due) VALUES ('03/04/2026'), ('3.4.2026 10:00'), ('03-04-2026'), ('13/04/2026'), ('04/13/2026'),
	('2026-03-04'), ('2026/3/4'), ('20260304'), ('Mar 4, 2026'), ('04-Mar-2026'), ('4 March 2026');
CREATE VIEW dates AS
	SELECT id, due::date, due::timestamptz AS at, ('{"' || due || '"}')::date[] AS list,
		CASE WHEN due NOT LIKE '%,%' THEN ('[' || due || ',)')::daterange END AS since,
		(SELECT d FROM jsonb_to_record(jsonb_build_object('d', due)) r (d timestamp)) AS member
	FROM (SELECT id, CASE WHEN pg_input_is_valid(due, 'date') THEN due END AS due FROM dues) valid`

func TestImportedDateStyle(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"DMY", "YMD"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			u := newImporter(t, datesAsText)
			u.sql("ALTER DATABASE " + path.Base(u.url) + " SET datestyle = 'ISO, " + order + "'")
			u.write("job.sql", importPublic+into("result", "TABLE dates"))
			u.awaitAnswer(u.start("run job.sql -state state"), "result", "TABLE dates")
		})
	}
}
