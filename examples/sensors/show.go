package main

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"os"
)

// A shower has the flags of the command show.
type shower struct {
	Database string `default:"sensors.db" help:"file of SQLite with the table days"`
}

func (s *shower) run(ctx context.Context, out io.Writer, _ []string) error {
	if _, err := os.Stat(s.Database); err != nil { // SQLite would make the file
		return fmt.Errorf("%w; run the flow first, or name its -database", err)
	}
	days, err := readDays(ctx, s.Database)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, "day         station  readings    low   mean   high (°C)")
	for _, d := range days {
		fmt.Fprintf(out, "%s  %-7s  %8d  %5.1f  %5.1f  %5.1f\n", d.Day, d.Station, d.Readings, d.Low, d.Mean, d.High)
	}
	return nil
}

// readDays returns the rows of the table days, which the flow may not have made yet.
func readDays(ctx context.Context, path string) (days []Day, err error) {
	db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(60000)")
	if err != nil {
		return nil, err
	}
	defer db.Close()
	var exists bool
	err = db.QueryRowContext(ctx, "SELECT count(*) FROM sqlite_schema WHERE name = 'days'").Scan(&exists)
	if err != nil || !exists {
		return nil, err
	}
	rows, err := db.QueryContext(ctx, "SELECT day, station, readings, low, mean, high FROM days ORDER BY day, station")
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var d Day
		if err := rows.Scan(&d.Day, &d.Station, &d.Readings, &d.Low, &d.Mean, &d.High); err != nil {
			return nil, err
		}
		days = append(days, d)
	}
	return days, rows.Err()
}
