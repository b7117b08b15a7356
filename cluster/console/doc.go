// Package console (engine only; do not import) has the pages of the console, which shows jobs and clusters in a
// browser.
//
// A page is a short summary in HTML, for curl and for browsers without scripts, and loads the application that replaces
// it. The application asks the node API. Its sources are in the directory web, and the files that are built from them
// in dist. They are committed and embedded, so a program is built without Node. After a change of the sources, run
//
//	make console
//
// All addresses are relative, so a proxy may serve the pages below a prefix. They need no inline script or style, and
// nothing of another origin.
package console
