package main

import "github.com/flyball-stream/flyball/dataflow/remedy"

// adviseFlags makes errors and warnings name the flags of a program instead of options in Go.
func adviseFlags(program string) {
	remedy.Include, remedy.IncludeName, remedy.Exclude = "flag -include", "-include", "flag -exclude"
	remedy.Hidden, remedy.Resend = "flag -hidden", "flag -again"
	remedy.Replace, remedy.ReplaceOthers = "flag -replace", "with the flag -replace"
	remedy.SkipExpired, remedy.SkipLost = "flag -skip-expired", "flag -skip-expired"
	remedy.Encrypt, remedy.Decrypt, remedy.DecryptName = "flag -encrypt", "flag -decrypt", "-decrypt"
	remedy.AddDecrypt = "use the flag -decrypt"

	remedy.BrokerCA, remedy.StoreCA, remedy.Region = "-kafka-ca", "-store-ca", "-store-region"
	remedy.AccessKey, remedy.SecretKey = "-store-access-key", "-store-secret-key"
	remedy.SessionToken, remedy.Encryption = "-store-session-token", "-store-encryption"

	const newState = "start with a new directory for -state"
	remedy.RenameStep, remedy.StartAnew = newState, newState
	remedy.AvoidKey = "leave it out with -exclude"
	remedy.DropBad = "The flag -drop leaves out such records"
	remedy.DropRefused = "; to go on without such records, use the flag -drop"
	if program == "up" { // it has no -drop, because a file needs all of its chunks
		remedy.DropRefused = ""
	}
}
