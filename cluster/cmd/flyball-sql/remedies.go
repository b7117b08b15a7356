package main

import "github.com/flyball-stream/flyball/dataflow/remedy"

// adviseSQL makes errors, warnings and findings name the options of tables instead of those in Go.
func adviseSQL() {
	remedy.Phrases = map[string]string{
		remedy.SkipExpired:  "option skip_expired = true",
		remedy.BrokerCA:     "tls_ca",
		remedy.StoreCA:      "tls_ca",
		remedy.AccessKey:    "access_key",
		remedy.SecretKey:    "secret_key",
		remedy.SessionToken: "session_token",
		remedy.Region:       "region",
		remedy.Encryption:   "encryption",
		remedy.StartAnew:    startAnew,
		remedy.DropBad:      "The table's option on_error = 'drop' counts and skips such rows",
		remedy.DropRefused:  "; to go on without such rows, give the table the option on_error = 'drop'",
	}
	for _, p := range phrases {
		remedy.Phrases[p.inGo] = p.inSQL
	}
}

const startAnew = "give the table another name and start once with -drop-state"

// phrases has the words for each literal argument of [remedy.Say]. The verb %.0s leaves an operand out.
var phrases = []struct{ inGo, inSQL string }{
	// Served tables.
	{"give dataflow.Serve the option dataflow.Listable", "give the view or table the option listable = true"},

	// Changed scripts.
	{"undo the change, or discard that with -drop-state",
		"undo the change, choose another -name for new state, or submit once with -drop-state, after which the " +
			"query counts streams from now on and stored rows in full"},
	{"Undo the change, or resume with the program that took the checkpoint.",
		"Undo the change, or start with new state."},
	{"-drop-state discards what is listed: such state starts empty, and output",
		"Or start once with -drop-state: the listed queries then count streams from now on and stored rows in full, " +
			"and their output"},
	{"if the step has another name now, give it dataflow.Alias(%q)", "its query is gone, renamed or changed%.0s"},
	{"if the step has another name now, give it dataflow.ReadAlias(%q)",
		"its table is renamed, or no query reads it%.0s"},
	{" (if that has only another name, give it dataflow.Alias)", ""},
	{"; dataflow.Fill with another dataflow.Version gives it all rows", ""},
	{"give that dataflow.Fill, or accept it with another dataflow.Version of this step",
		"write them to a table with a new name"},
	{"let that step start empty, with dataflow.Reset and a higher version",
		"give its view another name, or start with new state"},
	{"if a Value of its processor has the rows, add the option dataflow.TableRows; otherwise ", ""},
	{"use the table before it, or ", ""},
	{"the new arguments", "the new script and flags"},
	{"give the step another name", "give the table another name"},
	{"the checkpoint has output of another kind of sink; stop the earlier version of the flow in order, give the " +
		"step another name, and start once with -drop-state",
		"the checkpoint has output of another kind of sink; stop the earlier version of the script in order, give " +
			"the table another name, and start once with -drop-state"},
	{"the checkpoint has output of the step for another service; give the step another name, and start once with " +
		"-drop-state",
		"the checkpoint has output of the step for another service; give the table another name, and start once " +
			"with -drop-state"},

	// Failures. Only the command keep has other words for the first.
	{", or count and drop them with SET on_error = 'drop'", ", or count and drop them with SET on_error = 'drop'"},
	{"The step failed. Fix it and rerun; with -state the flow resumes from its last commit. If bad records are " +
		"the cause, dataflow.TryMap can send them to a stream.",
		"The query failed. Fix it and rerun; with -state the script resumes from its last commit."},
	{"Part of the input is not a record. Fix the input or the flow and rerun.",
		"Part of the input does not fit its table. Fix the input or the script and rerun."},
	{"the rest includes caches of the flow's functions, and strings of which state keeps a substring: limit " +
		"caches, store strings.Clone of substrings, or set",
		"set"},
	{"add dataflow.Serve to it", "add a MATERIALIZED VIEW"},
	{"make the parameter a secret.Ref, and pass env:NAME or @FILE", "set it in the nodes' environment"},

	// Findings.
	{"a TTL, or fewer keys", "recent(table, interval), windows, or fewer keys"},
	{"more subtasks than the flow sets for %q (dataflow.Parallelism)", "fewer rows for %q, whose subtasks are fixed"},
	{"the option dataflow.SplitHotKeys for step %q", "a finer key for step %q, with a second GROUP BY downstream"},
	{"a finer key, or an aggregation before it (dataflow.SplitHotKeys does not apply: %s)",
		"a finer key, or a GROUP BY before it%.0s"},
	{"give the table the option postgres.Reread with a new label, which acts once and may stay, or ",
		"give the table the option reread with a new label, which acts once and may stay, or "},
	{"the option postgres.CommitTime for the feed, which follows the server's clock, with a disorder in Retime that " +
		"covers the time until a row is committed; or ", ""},
	{"an OnTimer that sets no timer which is due already, or fewer timers at a time", "fewer windows for each row"},
	{"an end to the loop in this code, which may be a timer that sets itself again",
		"a join or a function that makes fewer rows of each row"},
	{"a timeout for what this code waits for; dataflow.Call has one for calls of services",
		"a disk or a service that responds"},
	{", or fewer and smaller allocations in user code", ", or fewer columns"},
	{"more files or file.Splits", "more files or partitions, or for files of JSON the option splits"},

	// Event time.
	{"dataflow.Advance", "advance"},
	{"dataflow.Idle", "option idle"},
	{"dataflow.Idle or dataflow.Advance", "idle or advance"},
	{"dataflow.MaxAhead", "the option max_ahead"},
	{"dataflow.Preload", "for as_of"},
	{"dataflow.MaxAhead for %q, with an OnError", "max_ahead for %q, with on_error = 'drop'"},
	{"a larger disorder in dataflow.EventTime", "a larger option disorder of the table"},
	{"the field and the unit that dataflow.EventTime or dataflow.Retime reads for %q, and at steps that drop its " +
		"records before a Retime",
		"the column in the option event_time of %q, and at its unit"},
	{", or make the source an operator.Poller", ""},
	{"option Preload: the source grows", "as_of reads this table first, but it grows"},
	{"preload a source that ends, or make this one an operator.Catcher",
		"give it the option event_time, or use a plain join"},
	{"; a number without a unit counts nanoseconds, so write %d*time.Second if you mean seconds",
		"; check its unit%.0s"},

	// NATS and queues.
	{"use the option nats.SkipExpired", "set skip_expired = true"},
	{"pass Server.Consumer to queue.Read", "name it in the option consumer"},
	{"give each record a subject with queue.Route", "give each row a subject with the option topic_column"},
	{"use the option queue.Deduplicate", "set deduplicate"},
	{"the option queue.Deduplicate", "the option deduplicate"},
	{"option Deduplicate", "option deduplicate"},
	{"take it from the body with queue.DeduplicateBy", "take it from the row with the option id_columns"},
	{"the function of queue.DeduplicateBy has returned none", "a column of id_columns is missing or NULL"},
	{"option Window", "option window"},
	{"option MaxBehind", "option disorder"},
	{"use the option queue.ConsumersDeduplicate", "set consumers_deduplicate = true"},
	{"Stream.Field", "the option field"},
	{"with Topics.Unsubscribe", "with the option unsubscribe"},

	// MySQL and SQLite.
	{"Target.Create", "create = 'table'"},
	{"the field Others of the target to sqldb.DeleteOthers if only this sink writes to it, or to sqldb.KeepOthers",
		"others = 'delete' if only this sink writes to it, or others = 'keep'"},
	{"name this job with -job or Config.Name", "name this job with -job"},

	// Files.
	{", or say that each has its own (file.Local, file.ReadLocal)", ", or say that each has its own (local = true)"},
	{"file.Encoding", "the option encoding"},
	{"dataflow.OnError", "on_error = 'drop'"},
	{", or give each its own with file.Local", ", or give each its own with local = true"},
	{"file.Follow", "follow = true"},
	{" or have each read its own files with file.ReadLocal", " or have each read its own files with local = true"},
	{", or take its bytes as they are with file.Decompress and file.Plain",
		", or take its bytes as they are with connector = 'file' and compression = 'none'"},
	{"To go on without the rest of it, use the option %s.SkipUnreadable",
		"To go on without the rest of it, set skip_unreadable = true%.0s"},
	{"to read all its files, use the option %s.AllFiles", "to read all its files, set all_files = true%.0s"},
	{" or leave it out with a tag, or %s", ", or %s"},

	// Formats.
	{"file.MaxLine", "the option max_line"},
	{"file.Decompress(file.Plain) accepts any bytes", "convert or repair the file"},
	{"%s.Delimiter(%q)", "%.0sdelimiter = %q"},
	{"%s.Delimiter", "%.0sthe option delimiter"},
	{"file.Comment(\"#\")", "comment = '#'"},
	{"%s.Decimal(',')", "%.0sdecimal = ','"},
	{"%s.Decimal", "%.0sthe option decimal"},
	{"%s.LazyQuotes or, if they mean nothing in the input, with %[1]s.NoQuotes",
		"%.0squotes = 'lazy' or, if they mean nothing in the input, with quotes = 'none'"},
	{"%s.NoQuotes", "%.0squotes = 'none'"},
	{"%s.SkipRepeatedHeaders", "%.0srepeated_headers = 'skip'"},
	{"%s.KeepRepeatedHeaders", "%.0srepeated_headers = 'keep'"},
	{"read them with the format format.JSONValues", "put each on its own line"},
	{"change the tag", "change the column's type"},
	{", or a method UnmarshalText has panicked", ""},
	{"tag the field with a larger unit", "leave it out, or write it as text"},
	{"avro.Name(%[1]q)", "value_record or key_record = '%[1]s'"},
	{"use avro.Format", "SQL cannot read it"},
	{"give the type the fields of a version, register its schema, or let the flow do so (without ReadOnly)",
		"give the table the columns of a version, register its schema, or leave registry_read_only out"},

	// Kafka.
	{"the option kafka.AtLeastOnce in a flow with the guarantee dataflow.AtLeastOnce", "at_least_once = true"},
	{"option kafka.Compression", "option compression"},
	{"option kafka.MaxMessageBytes", "option max_message_bytes"},
	{"option kafka.Timeout", "option timeout"},
	{"kafka.Timeout", "the option timeout"},
	{" (kafka.Heal)", " (the option heal)"},
	{"kafka.Earliest or kafka.Since", "start = 'earliest' or a time"},
	{"kafka.Earliest", "start = 'earliest'"},
	{", or none and set Record.Topic", ""},
	{"the records that kafka.Heal keeps may exceed the memory bound; lower its limit, or raise",
		"the records that the option heal keeps may exceed the memory bound; lower its limit, or raise"},
	{"-kafka-transaction-prefix", "the option transaction_prefix"},

	// PostgreSQL.
	{" (in a service, give %s the option postgres.Reread with a new label)", "%.0s"},
	{" (Config.CopiesURL, Blobs and Standby)", ""},
	{" (Config.Name)", ""},
	{", or give the table the option postgres.Reread", ", or give the table the option reread"},
	{" (in a service, %s and a new FromLabel)", "%.0s"},
	{", or give the feed the option postgres.AutoReread()", ", or set auto_reread = true"},
	{"give the feed the option postgres.AutoReread", "set auto_reread = true"},
	{"postgres.DeleteOthers in the target", "others = 'delete'"},
	{"the field Others of the target to postgres.DeleteOthers if only this sink adds rows to it, or to " +
		"postgres.KeepOthers",
		"the option others to 'delete' if only this script adds rows to it, or to 'keep'"},
	{"postgres.Publication(\"flyball\")", "publication = 'flyball'"},
	{"postgres.FixedKeys if keys never change", "fixed_keys = false to read the table again in that case"},
	{"tag its field db:\"-\"", "leave it out of the script's table"},
	{"remove its field", "leave the column out of the script's table"},
	{"has another field; if that was only renamed, tag it flyball:%q", "is declared differently%.0s"},

	// Object stores.
	{"the lateness of objects.ByDate", "the option lateness"},
	{"correct objects.ByDate, or leave them out with objects.Match",
		"correct by_date, or leave them out with a pattern in the path"},
	{"the store does not list keys in order from a given one; leave out objects.ByDate",
		"the store does not list keys in order from a given one; leave out by_date"},
	{"objects.ByDate", "by_date"},
	{"objects.AllFiles", "all_files = true"},
	{"objects.TimeNames", "time_names"},
	{"objects.PartitionBy or objects.TimeNames", "time_names"},
	{"option objects.PartitionByTime", "option partition_time"},
	{"option file.Roll", "option roll"},
	{"option objects.Roll", "option roll"},
	{"use the option objects.SkipLost", "set skip_lost = true"},
	{"start the flow with the option objects.SkipLost", "start the script with skip_lost = true"},
	{"SecretKey and SessionToken", "secret_key and session_token"},
	{"objects.Store", "tables"},
	{"objects.PartitionByTime needs; give its source the option dataflow.EventTime",
		"partition_time needs; give its source the option event_time"},

	// HTTP.
	{"RateLimit, by a higher limit or by Batch", "rate_limit, by a higher limit or by batch"},
	{"option DeadLetters", "option dead_letters"},
	{"without a Secret", "without the option secret"},
	{"remove SignatureHeader", "remove signature_header"},
	{"RefuseReusedIDs needs a Remember that is not negative", "refuse_reused_ids needs a remember above 0"},
	{"TokenParams is not valid", "token_params is not valid"},
	{"AcceptOn instead of RefuseOn", "accept_on instead of refuse_on"},
	{"option Concurrency", "option concurrency"},
	{"option RateLimit cannot hold for the whole step with AtOnce",
		"option rate_limit cannot hold for the whole step with at_once"},
	{"remove AtOnce", "remove at_once"},
	{"option AcceptOn", "option accept_on"},
	{"option Header", "option header"},
	{"raise the option RateLimit, or use Batch", "raise the option rate_limit, or use batch"},
	{"MaxPending; raise that, or send smaller batches", "max_pending; raise that, or send smaller batches"},
	{"TokenHeader", "token_header"},
	{"IDHeader", "id_header"},
	{"RefuseReusedIDs", "refuse_reused_ids = true"},
	{"a User needs a Token as its password, and has no colon", "a user needs a token as its password, and has no colon"},
	{"TokenURL", "token_url"},
	{"; if that says that it has the record, use the option http.AcceptOn, or else http.RefuseOn",
		"; if that says that it has the record, use the option accept_on, or else refuse_on"},
	{", use the option http.RefuseOn", ", use the option refuse_on"},
	{"MaxBody", "max_body"},
	{"; the option http.DeadLetters would keep it", "; the option dead_letters would keep it"},
	{"SignatureHeader and http.From", "the options signature_header and sender"},
	{", or raise MaxAge", ", or raise max_age"},
	{"Secret or Token, or else Anonymous", "secret or token, or else anonymous = true"},
	{"SignatureHeader needs a Secret", "signature_header needs a secret"},
	{"TokenHeader is %q; want the name of a header, with a Token and no User",
		"token_header is %q; want the name of a header, with a token and no user"},
	{"Cert and Key", "tls_cert and tls_key"},
	{"MaxPending is %d; one request needs %d", "max_pending is %d; one request needs %d"},
	{"TokenURL, ClientID, ClientSecret and Scopes", "token_url, client_id, client_secret and scopes"},
	{"TokenURL, ClientID and ClientSecret", "token_url, client_id and client_secret"},
	{"Scopes, TokenParams", "scopes, token_params"},
	{ // the command keep has other words
		"import the schema again, or add the label to CREATE TYPE",
		"import the schema again, or add the label to CREATE TYPE",
	},
}
