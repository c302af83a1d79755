// Package play runs the real program through random sequences of changes, faults and commands, and
// checks each pass with package oracle.
//
// A sequence is determined by its seed. All servers run in this process, and a sequence starts the
// program only a few times.
//
// A sequence runs one job with the real program, either as an import or on a node. After every run,
// the oracle compares the source and the destination with the source's history. The oracle has its
// own model of filters and shares no code with the program.
//
//   - Odd seeds: Stores reject, lose or corrupt objects, and truncate listings. Runs are killed,
//     restarted and retried. Uploads over existing objects are corrupted, and must not harm them.
//   - Even seeds: Options change between passes and after an interrupted import. Directories are
//     renamed, files and directories replace each other, and old files are moved in. Dry runs
//     precede real runs.
//   - Two seeds in three: S3 servers end a listing early, or skip keys, whenever it starts after a key.
//   - All seeds: Files grow, are rewritten in place or are deleted while they are being copied.
//     One that grows may replace its copy only if it extends that, or if log_files names it.
//
// Seeds 1 to 400 cover every pair of since (relative and absolute), delete, trash, backup_dir,
// update, patterns, key lists and stop_after, both in an import and on a node.
// TestDrawCoversEveryPairOfOptions checks this.
//
// The guarantees that the oracle checks are called promises, and are listed in oracle/oracle.go.
// Five of them concern options:
//
//   - Preserves: No destination key is worse off after a pass, even if the pass failed or was
//     killed. The key is unchanged, or holds a complete version of a selected source object, or was
//     deleted on request and is not protected by a filter.
//   - Predicts: A dry run changes nothing, and lists the keys that the real run writes and deletes.
//     Keys affected by a fault are exempt.
//   - Rejects: Combining delete with a key list is rejected, and nothing changes.
//   - Keeps: After a successful pass between disks, hard links and directory times are the same as
//     at the source, if the job preserves them.
//   - Stops: One run writes at most as many objects as stop_after allows.
//
// To reproduce a failure, run make oracle SEED=… N=1. The seed determines the steps but not the
// timing, so a failure that involves a kill or a concurrent writer may take several attempts. A
// sequence uses about one second of CPU time.
//
// Sequences do not cover mounts below a source, symbolic links, URL lists, multipart uploads, deletions that exceed
// a limit, or editing a node's job in the middle of a pass. Their stores have neither Object Lock nor
// the HTTPS that customer keys need. They also have too few files in flight to form a batch that
// shares one flush. The oracle checks such passes in TestPowerLoss of test/chaos.
//
// make planted requires the sequences to find since-deletes-by-upload-time, live-file-checked-late
// and new-options-forget-job within 200 seeds each.
//
// TestSequencesWithWatch runs watching jobs, each with a cutover at the end. It adds patterns, a
// size limit, delete, trash, backup_dir, renamed directories, and files and directories that
// replace each other. Disks use inotify, and buckets the API. Options stay the same, and stores
// have no faults.
//
// TestRollbackSequences renames whole directories between passes. Their files have the same names and
// sizes, and old modification times.
//
// TestSplitScanSequences reads a disk through a slow mount, so that scans are split. Its runs are
// killed, and its passes delete and preserve hard links across the pieces.
//
// TestMoveSequences runs jobs that move, with patterns, a size limit, key lists, backups and watch.
// Its main promise is Survives: every source version that was there exists, whole, on at least one
// side. Runs are killed, also right after a deletion. Responses are lost, the destination corrupts
// objects or has others of the same size and time, and writers replace a source object between any
// two requests for it. They spare only the moment before a deletion that has no condition. In
// TestMoveSequencesWithPowerLoss, the destination is a disk that loses power after every run.
package play
