package threshold

import "time"

const (
	usual  = -1 // stands for the default
	second = int64(time.Second)
)

// table has the values of each threshold. Those of a row are equally likely.
var table = map[string][]int64{
	"state.block-bytes":      {usual, usual, 24, 200},
	"state.last-epoch":       {usual, usual, usual, 5, 14},
	"state.listed-run-bytes": {usual, 0, 0, 0}, // the default leaves small groups hardly any runs to merge
	"state.max-deletions":    {usual, usual, 0},
	"state.min-base":         {usual, 1, 100},
	"state.fan-in":           {usual, 2, 3},
	"state.few-entries":      {usual, 0},
	"state.kept-items":       {usual, 1},
	"state.log-span":         {usual, 3},

	"file.max-cuts":   {usual, usual, 1},
	"file.max-open":   {usual, 1},
	"file.max-pieces": {usual, 3},

	"changes.gone-keys":   {usual, 2},
	"process.cached-rows": {usual, 0},
	"steps.min-given-up":  {usual, 1},

	"task.encode-slice": {usual, 1, 1, 3},

	"feed.commit-bytes": {usual, usual, usual, 200},
	"feed.page-bytes":   {usual, 1, 1, 150},

	"lead.max-skip-time": {usual, usual, 7 * second},
	"lead.moved-entries": {usual, 1, 4},

	"actors.log-bytes":     {usual, usual, 2 << 10, 16 << 10},
	"commits.kept-bytes":   {usual, 1},
	"actors.excerpt-bytes": {usual, 1, 1},

	"snapshot.bulky-tokens":   {usual, 1},
	"snapshot.many-volumes":   {usual, 1},
	"snapshot.past-bytes":     {usual, 20 << 10},
	"snapshot.past-time":      {usual, 5 * second},
	"snapshot.scrub-period":   {usual, 3 * second, 10 * second},
	"snapshot.volume-batches": {usual, usual, 12},
	"volume.unsynced-bytes":   {usual, usual, 100},
	"volume.value-bytes":      {usual, 21},

	"remote.audit-period":  {usual, 10 * second},
	"remote.gap-bytes":     {usual, 0},
	"remote.pack-bytes":    {usual, 300},
	"remote.range-bytes":   {usual, 100},
	"remote.spread-bytes":  {usual, 1, 1},
	"remote.stand-in-time": {usual, 3 * second},
	"remote.window-bytes":  {usual, 50},

	"control.snapshot-entries": {usual, 4, 4, 16},
	"control.snapshot-period":  {usual, second, second, 3 * second},

	"link.ack-bytes":  {usual, 2000},
	"link.part-bytes": {usual, 48, 500},

	"replica.block-bytes":       {usual, 700},
	"replica.certificate-bytes": {usual, 8 << 10},
	"replica.scrub-period":      {usual, 3 * second, 10 * second},
	"replica.unsynced-bytes":    {usual, usual, 2000},

	"stores.min-compressed": {usual, 1},
}
