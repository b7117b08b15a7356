package apply

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/encode"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// Keys with NULLs
//
// An index serves = and IS NULL, but not IS NOT DISTINCT FROM. So each pattern of NULLs among the keys of a transaction
// has its own statements. These do without ON CONFLICT, for which NULLs differ in most indexes. The lock on the ledger
// keeps two attempts from inserting the same key.

// hasNullPatterns reports whether keys may have NULLs that need their own statements.
func (p *Plan) hasNullPatterns() bool {
	return p.Layout.HasNulls && !p.isHashed() &&
		slices.ContainsFunc(p.key, func(k keyColumn) bool { return !k.NotNull })
}

// noteNulls adds the statements for the pattern of a record's key, unless the transaction has them.
func (x *Transaction) noteNulls(p *Plan, record []byte) {
	var pattern uint64 // an index has at most 32 columns
	bit := uint64(1)
	for value := range bytes.SplitSeq(p.keyOf(record), []byte{'\t'}) {
		if string(value) == encode.Null {
			pattern |= bit
		}
		bit <<= 1
	}
	if pattern == 0 || slices.ContainsFunc(x.variants[p], func(v *Plan) bool { return v.nulls == pattern }) {
		return
	}

	variant := *p
	variant.nulls = pattern
	if p.isCoarse() {
		variant.planCoarseChanges(p.slot)
	} else {
		variant.planChanges(p.slot)
	}
	if x.variants == nil {
		x.variants = map[*Plan][]*Plan{}
	}
	x.variants[p] = append(x.variants[p], &variant)
}

// deletions returns the statements for the deletions in the stage.
func (x *Transaction) deletions(p *Plan) string {
	all := p.delete
	for _, v := range x.variants[p] {
		all += ";" + v.delete
	}
	return p.byIndex(all)
}

// upserts returns the statements for the other changes in the stage.
func (x *Transaction) upserts(p *Plan) string {
	all := p.upsert
	for _, v := range x.variants[p] {
		all += ";" + v.upsert
	}
	return p.byIndex(all)
}

// upsertWithNulls returns the statement for the upserts of the plan's pattern.
func (p *Plan) upsertWithNulls(changes string) string {
	var pattern []string
	for i := range p.key {
		pattern = append(pattern, fmt.Sprintf("num_nulls(c%d) = %d", i, p.nulls>>i&1))
	}
	with := fmt.Sprintf("WITH s AS (SELECT * FROM %s l WHERE NOT deletes AND %s)",
		changes, strings.Join(pattern, " AND "))
	return with + p.withUpdate(p.hasKey("s")) + p.insertFrom("s") +
		fmt.Sprintf(" WHERE NOT EXISTS (SELECT FROM %s t WHERE %s)", p.Table.SQL, p.hasKey("s"))
}

// withUpdate returns [Plan.updateFrom] as a further query of WITH.
func (p *Plan) withUpdate(match string) string {
	if update := p.updateFrom(match); update != "" {
		return ", u AS (" + update + ") "
	}
	return " "
}

// updateFrom returns the statement that copies columns from the changes s to the rows t that match, or "" if an update
// sets none.
func (p *Plan) updateFrom(match string) string {
	var set, values []string
	for _, i := range p.updated() {
		value := fmt.Sprint("s.c", i)
		set, values = append(set, p.columns[i].SQL+" = "+value), append(values, value)
	}
	if set == nil {
		return ""
	}
	return fmt.Sprintf("UPDATE %s t SET %s FROM s WHERE %s", p.Table.SQL, strings.Join(set, ", "),
		match+p.ifDifferent(" AND ", values))
}

// insertFrom returns the statement that inserts staged rows.
func (p *Plan) insertFrom(rows string) string {
	return fmt.Sprintf("INSERT INTO %s AS t (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM %s", p.Table.SQL,
		schema.List(p.columns), numbered("c", len(p.columns)), rows)
}

// hasKeyWithNulls is hasKey for all patterns. It suits a hash join, but no index.
func (p *Plan) hasKeyWithNulls(staged string) string {
	var all []string
	for i, k := range p.key {
		// NULLs are equal as elements. An array that is NULL makes an empty one.
		all = append(all, fmt.Sprintf("ARRAY[t.%s] = ARRAY[%s.c%d%s] AND num_nulls(t.%[1]s) = num_nulls(%[2]s.c%[3]d)",
			k.SQL, staged, i, k.collate))
	}
	return strings.Join(all, " AND ")
}
