// Package month tests a month of a team: the migrations, releases and accidents of a shop whose reports a flow keeps
// up to date. The team has only the manual, the command line and the remedies that the program prints.
package month
