// Package encode converts the fields of structs to the text in which PostgreSQL reads values. The text is exact; the
// server rounds it where the type of the column demands that.
package encode
