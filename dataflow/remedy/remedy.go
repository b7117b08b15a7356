// Package remedy (engine only; do not import) has the phrases by which errors and warnings advise a setting. They name
// options in Go. A program whose users have flags instead, such as flyball-transfer, sets [Phrases] before it runs a
// flow.
//
// The constants are arguments for [Say]. Released modules of connectors use them, so none may be removed.
package remedy

// Options, as in "use the option kafka.SkipExpired".
const (
	Decrypt     = "option chunks.Decrypt"
	Encrypt     = "option chunks.Encrypt"
	Exclude     = "option transfer.Exclude"
	Hidden      = "option transfer.Hidden"
	Include     = "option transfer.Include"
	Replace     = "option transfer.Replace"
	Resend      = "option transfer.Resend"
	SkipExpired = "option kafka.SkipExpired"
	SkipLost    = "option objects.SkipLost"
)

// Bare names of options and of fields.
const (
	DecryptName  = "chunks.Decrypt"
	IncludeName  = "transfer.Include"
	BrokerCA     = "Cluster.CA"
	StoreCA      = "CA"
	AccessKey    = "AccessKey"
	Encryption   = "Encryption"
	Region       = "Region"
	SecretKey    = "SecretKey"
	SessionToken = "SessionToken"
)

// Parts of sentences.
const (
	AddDecrypt    = "give the source the option chunks.Decrypt"
	AvoidKey      = "choose another key with objects.KeyFunc"
	DropBad       = "dataflow.OnError can drop bad records or send them to a stream"
	DropRefused   = "; to go on without such records, use the option dataflow.OnRefused(dataflow.Drop)"
	RenameStep    = "give the step another name"
	ReplaceOthers = "without the option objects.KeepOthers"
	StartAnew     = "give the step another name and start once with -drop-state"
)
