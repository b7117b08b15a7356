// Package lookup finds rows of a table by their keys.
//
//   - A [Query] asks for the rows of many keys at once.
//   - A [Cache] keeps rows as the server's text, so its size is known and records share no memory.
package lookup
