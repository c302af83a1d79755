// Package ctl implements the client commands: `brigade ctl`, and the verbs of `brigade node` that call a running node. It talks
// to nodes through package api and runs no tasks itself.
package ctl
