// Package deploy implements `brigade deploy`. It installs the program, its service, configuration and cluster key on other
// machines over SSH, and starts, updates, stops and removes their nodes. The remote half is host.sh.
package deploy
