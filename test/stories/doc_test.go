//go:build integration && linux

// Package stories_test runs users' routines over several nights, with the real program and MinIO.
//
// Each file in testdata is one story, in the language of
// https://pkg.go.dev/github.com/rogpeppe/go-internal/testscript. A story has one state directory,
// and repeats unchanged command lines without --set. Its expected content comes from rclone, rsync
// or plain file commands, never from Brigade's rules. To read along while one runs:
//
//	go test -tags integration ./test/stories -v -run TestStories/local/rotating-dumps
//
// # Jobs
//
//	cron NAME ARGS...   sets the line "brigade ARGS... --quiet" in the crontab
//	[!] run NAME...     runs these lines in order
//	[!] night NAME...   waits for a night, and then runs them
//	[!] weeks NAME...   waits much longer, and then runs them
//	[!] finish NAME     finishes a migration with --final, or with a cutover on a node
//	restart NAME        runs a line with --restart, or after "ctl redo" on a node
//	code N              checks the exit code of the last local run
//	crash NAME N        runs a line, and kills Brigade during its Nth upload
//	advice VAR REGEXP   sets VAR to the first group that REGEXP matches in the last run's output
//	install VERSION     installs a release, or "current", and restarts the node if there is one
//
// A run must exit with 0, print nothing and be proven. With "!", a guard must step in: the run must
// say so, and must not be proven. Other commands are typed as "exec brigade ...".
//
// The stories in nodeStories also run on a node, where the condition [node] holds. There, the first
// run of a line is "ctl add", and the later ones are "ctl run".
//
// # Files and objects
//
// A path is local, or has the form REMOTE:BUCKET/KEY. Paths may contain ranges, such as {1..7}.
//
//	write [-old] PATH...  writes new content, always of the same size; -old dates it a year back
//	delete PATH...        deletes files or objects
//	download PATH DIR     copies the objects below PATH to a directory
//	holds PATH DIR...     checks that PATH has exactly the files that the directories have together
//	await PATH...         waits until the files exist, or with "!" until they are gone
//
// # Servers and disks
//
//	remote [-own] NAME...   adds remotes, each on another server, with the empty bucket $BUCKET;
//	                        other stories share the servers, unless -own is given
//	new-address NAME        gives the server another port, and runs "remote edit"
//	second-address NAME     does the same, but leaves the former port open
//	new-key NAME            creates a key, runs "remote edit", and revokes the last such key
//	repoint NAME OTHER      runs "remote edit" to point NAME at the server of OTHER
//	disk DIR                mounts an empty disk of 100 GiB
//	leave-free DIR MIB      fills that disk until only so many MiB are free
//	needs-root              declares that the story needs root
//
// # Time
//
// The waits are real, and overlap because all stories run at once. A night outlasts Brigade's
// windows of up to ten seconds, such as move.min_age and the tolerance for clocks. Weeks outlast the
// minute after which an ETag is trusted. With the tag nightly, they also outlast the 5 minutes after
// which later passes skip a file, and the 20 minutes for markers and unanswered uploads. Objects
// from "write -old" are past all windows, but a file's change time cannot be set.
//
// # Where Brigade keeps more on purpose
//
// The stories expect what rclone or rsync would leave, with these exceptions:
//
//   - A sync keeps the objects that were moved to its destination, and a copy does not replace them
//     with other content.
//   - A move saves an object that it replaces in .brigade-replaced/. For "holds", the subdirectories
//     there are named 1, 2 and so on, oldest first.
//   - After a switch, a forgotten job keeps what applications have written or deleted.
//   - Nothing is deleted if the source is empty, or if the deletions exceed a limit.
package stories_test
