package main

import "github.com/flyball-stream/flyball/dataflow/remedy"

// adviseFlags makes errors and warnings name the flags of a program instead of options in Go.
func adviseFlags(program string) {
	const newState = "start with a new directory for -state"
	remedy.Phrases = map[string]string{
		remedy.Include:       "flag -include",
		remedy.IncludeName:   "-include",
		remedy.Exclude:       "flag -exclude",
		remedy.Hidden:        "flag -hidden",
		remedy.Resend:        "flag -again",
		remedy.Replace:       "flag -replace",
		remedy.ReplaceOthers: "with the flag -replace",
		remedy.SkipExpired:   "flag -skip-expired",
		remedy.SkipLost:      "flag -skip-expired",
		remedy.Encrypt:       "flag -encrypt",
		remedy.Decrypt:       "flag -decrypt",
		remedy.DecryptName:   "-decrypt",
		remedy.AddDecrypt:    "use the flag -decrypt",

		remedy.BrokerCA:     "-kafka-ca",
		remedy.StoreCA:      "-store-ca",
		remedy.Region:       "-store-region",
		remedy.AccessKey:    "-store-access-key",
		remedy.SecretKey:    "-store-secret-key",
		remedy.SessionToken: "-store-session-token",
		remedy.Encryption:   "-store-encryption",

		remedy.RenameStep:  newState,
		remedy.StartAnew:   newState,
		remedy.AvoidKey:    "leave it out with -exclude",
		remedy.DropBad:     "The flag -drop leaves out such records",
		remedy.DropRefused: "; to go on without such records, use the flag -drop",
	}
	if program == "up" { // it has no -drop, because a file needs all of its chunks
		remedy.Phrases[remedy.DropRefused] = ""
	}
}
