package sqldb

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A table is what the catalog says of a target.
type table struct {
	columns  []column   // none if it is missing
	primary  []string   // the columns of the primary key
	unique   [][]string // those of each unique index, and of the primary key
	referrer string     // a table with a foreign key to this one
	source   []string   // in SQLite, the statements that have created it, and then its indexes and triggers

	// These are for a table that is still to be created.
	warnings []string
	obstacle error // why the server cannot have it
}

// A column is a column of a table.
type column struct {
	name, typeName string
	dataType
	isNeeded    bool // a new row must set it
	hasDefault  bool
	isAutomatic bool // its default uses up an ID, even in an upsert that updates
}

// A dataType is the type of a column or a field.
type dataType struct {
	kind  kind
	size  int // see the kinds; 0 for no limit
	scale int // the digits of a decimal after its point
}

// isText reports whether a new column of the type has characters, and may have a length.
func (t dataType) isText() bool { return t.kind == text || t.kind == paddedText || t.kind == document }

// parseModifiers returns the numbers in the end of a type's name, such as "10, 2) unsigned". A missing one is 0.
func parseModifiers(s string) (size, scale int) {
	s, _, _ = strings.Cut(s, ")")
	first, second, _ := strings.Cut(s, ",")
	size, _ = strconv.Atoi(strings.TrimSpace(first))
	scale, _ = strconv.Atoi(strings.TrimSpace(second))
	return size, scale
}

// A kind is a class of column types that treat values alike.
type kind int

const (
	other      kind = iota
	boolean         // only for fields
	integer         // in a field, of size bytes
	unsigned        // the same, and only for fields
	decimal         // of size digits
	float           // of size bytes, if these are 4
	text            // of size characters
	paddedText      // it drops trailing spaces
	label           // of an ENUM
	uuid
	document   // JSON
	blob       // of at most size bytes
	paddedBlob // of exactly size bytes
	instant    // with size digits of a second
	date
	clock       // a time of the day, with size digits of a second
	numeric     // SQLite stores a text as a number if it looks like one
	unconverted // SQLite stores any value as it is
)

// match returns the encoder for the sink's records in a table. Its errors have the statements that mend the table.
func (s *sink) match(d *server, t table) (*encoder, error) {
	if t.obstacle != nil {
		return nil, t.obstacle
	}
	e := &encoder{server: d, layout: layout{Table: s.target.Table, Keys: len(s.key)}}
	e.warn = func(text string) { s.site.Log.Warn(text) }
	var errs []error
	for i, f := range slices.Concat(s.key, s.row) {
		c, err := e.columnOf(f, t, i < len(s.key))
		if err == nil {
			err = e.add(f, c, i < len(s.key))
		}
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}

	name, key := d.quote(s.target.Table), e.layout.names()[:len(s.key)]
	for _, c := range t.columns {
		if c.isNeeded && !slices.Contains(e.layout.names(), c.name) {
			return nil, fmt.Errorf("column %s needs a value; give it a default, or add it to the rows", c.name)
		}
	}
	isOfKey := func(index []string) bool { return len(index) == len(key) && containsAll(index, key) }
	if s.key != nil && !slices.ContainsFunc(t.unique, isOfKey) {
		return nil, fmt.Errorf("it has no unique index on the key; run: CREATE UNIQUE INDEX %s ON %s (%s)",
			d.quote(s.target.Table+"_key"), name, d.list(key))
	}
	for _, text := range t.warnings {
		e.warnings = append(e.warnings, "table "+s.target.Table+": "+text)
	}
	e.warnings = append(e.warnings, e.textWarnings(t)...)
	return e, nil
}

func containsAll(all, some []string) bool {
	return !slices.ContainsFunc(some, func(name string) bool { return !slices.Contains(all, name) })
}

// columnOf returns the column of a field.
func (e *encoder) columnOf(f field, t table, isKey bool) (column, error) {
	suits := f.matches
	switch {
	case f.name == "" && isKey:
		suits = func(c column) bool { return slices.Contains(t.primary, c.name) }
	case f.name == "":
		suits = func(c column) bool { return !c.hasDefault && !slices.Contains(e.layout.names(), c.name) }
	}
	found := slices.DeleteFunc(slices.Clone(t.columns), func(c column) bool { return !suits(c) })
	switch {
	case len(found) == 1:
		return found[0], nil
	case f.name == "" && isKey:
		return column{}, errors.New("it has no primary key of one column; name the key's column in Target.Key")
	case f.name == "":
		return column{}, fmt.Errorf("%s suits %d columns; use a struct, whose field names one", f.path, len(found))
	case len(found) > 1:
		return column{}, fmt.Errorf("%s matches the columns %s and %s; rename one",
			f.path, found[0].name, found[1].name)
	}
	d := e.server
	return column{}, fmt.Errorf("%s has no column; leave it out, or run: ALTER TABLE %s ADD COLUMN %s %s",
		f.path, d.quote(e.layout.Table), d.quote(f.columnName()), d.typeOf(f.dataType, isKey))
}
