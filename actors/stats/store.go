package stats

import "strings"

// A Store has the words by which messages refer to the store of -copies-url. The engine calls each of them a bucket,
// but its user knows it as a bucket, a directory or a database.
type Store struct {
	// Name is the subject or object of a sentence, such as "the bucket". Kind is indefinite, such as "a bucket".
	Name, Kind string
	// Entry refers to the part of the store that a message has just named, such as "the object".
	Entry string
	// Elsewhere advises a place that has no checkpoints yet.
	Elsewhere string
	// Protect says how to keep checkpoints from vanishing, and Revive how to end an outage.
	Protect, Revive string
	// Delete says how to delete the checkpoints, and nothing else of their job.
	Delete string
	// IsDatabase says that jobs share the store, and are told apart by their names.
	IsDatabase bool

	beforeURL string
	url       string
}

var (
	bucketStore = Store{
		Name: "the bucket", Kind: "a bucket", beforeURL: "the bucket ", Entry: "the object",
		Elsewhere: "name a new prefix (-copies-url)",
		Protect:   "let no lifecycle rule or other program delete or archive them",
		Revive:    "bring the store back, or correct its address or keys",
		Delete:    "delete the objects below its prefix",
	}
	directoryStore = Store{
		Name: "the directory of -copies-url", Kind: "a directory", beforeURL: "the directory ", Entry: "the file",
		Elsewhere: "name a new directory (-copies-url)",
		Protect:   "let no other program delete its files",
		Revive:    "mount the directory again, or make it writable and free some space there",
		Delete:    "delete the files there",
	}
	postgresStore = Store{
		Name: "PostgreSQL", Kind: "PostgreSQL", beforeURL: "PostgreSQL at ",
		Entry:      "that entry of the table flyball_blobs",
		Elsewhere:  "choose another job name (-job, or submit -name) or another database (-copies-url)",
		Protect:    "let no other program delete rows of the table flyball_blobs",
		Revive:     "make the database accept writes again, or correct its address or password",
		Delete:     "delete the job's rows of the table flyball_blobs, which have its name in the column prefix",
		IsDatabase: true,
	}
	otherStore = Store{
		Name: "the checkpoint store", Kind: "a checkpoint store", beforeURL: "the checkpoint store ",
		Entry:     "that entry",
		Elsewhere: "name an empty store (-copies-url)",
		Protect:   "let no other program delete them",
		Revive:    "bring the store back, or correct its address or credentials",
		Delete:    "delete them there",
	}
)

// StoreAt returns the words for the store at a URL. They fit any store if the scheme is unknown or missing.
func StoreAt(url string) Store {
	s := otherStore
	switch scheme, _, _ := strings.Cut(url, "://"); scheme {
	case "s3":
		s = bucketStore
	case "file":
		s = directoryStore
	case "postgres", "postgresql":
		s = postgresStore
	}
	s.url = url
	return s
}

// String names the store with its URL.
func (s Store) String() string { return strings.TrimSpace(s.beforeURL + s.url) }
