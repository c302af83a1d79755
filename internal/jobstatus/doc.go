// Package jobstatus turns a stored job into its API document, and its verdict into the words and the
// exit code that every command and page uses.
package jobstatus
