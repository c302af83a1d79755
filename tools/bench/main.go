//go:build linux

// Command bench compares Brigade with its previous release and with other programs, on every route
// between disks and S3 servers, and checks the result of every run. A complete run regenerates
// RESULTS.json, EVERYDAY.json and all figures that the documentation takes from them. README.md
// describes the method. The benchmark runs only on Linux, from the root of the repository.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// options holds the command-line flags.
type options struct {
	brigade  string        // path of the build to measure
	previous string        // path of the build to compare with; empty means the latest release
	dir      string        // parent of the directory for all data
	out      string        // path of the file that receives the results as they come in
	only     string        // regular expression that selects workloads by ID
	group    string        // everydayGroup or bulkGroup; empty means both
	seed     uint64        // of the everyday files; 0 means a random one
	programs string        // comma-separated names; empty means all that are installed
	omit     string        // comma-separated names of programs that do not run
	rounds   int           // number of rounds that cover all workloads
	extra    int           // number of further rounds for the targets that are close after those
	scale    int           // divisor of the number or size of objects
	limit    time.Duration // time after which no run is repeated; 0 means no limit
	resume   bool
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := dispatch(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func dispatch(ctx context.Context, args []string) error {
	if len(args) > 1 && args[0] == launchCommand {
		return launch(ctx, args[1], args[2:])
	}
	if len(args) > 1 && args[0] == bareCommand {
		return runBare(ctx, args[1])
	}
	var o options
	flags := flag.NewFlagSet("bench", flag.ExitOnError)
	flags.StringVar(&o.brigade, "brigade", "bin/brigade", "the build of Brigade to measure")
	flags.StringVar(&o.previous, "previous", "", "the build of Brigade to compare with (default: the latest release, built from Git)")
	flags.StringVar(&o.dir, "dir", "/var/tmp", "directory on the disk to measure")
	flags.StringVar(&o.out, "out", "bin/bench.json", "file that receives the results as they come in")
	flags.StringVar(&o.only, "only", "", "run the workloads whose IDs match this regular expression (default: the published ones)")
	flags.StringVar(&o.group, "group", "", "run and publish only the everyday or the bulk workloads")
	flags.Uint64Var(&o.seed, "seed", 0, "seed of the everyday workloads' files (default: a random one)")
	flags.StringVar(&o.programs, "programs", "", "run only these comma-separated programs")
	flags.StringVar(&o.omit, "omit", "", "leave out these comma-separated programs")
	flags.IntVar(&o.rounds, "rounds", 3, "number of rounds")
	flags.IntVar(&o.extra, "extra", 0, "number of further rounds for results that are within 10% of their target")
	flags.IntVar(&o.scale, "scale", 1, "divide the size of each workload by this number")
	flags.DurationVar(&o.limit, "limit", 0, "after the first round, stop in time to finish within this duration; 0 means no limit")
	flags.BoolVar(&o.resume, "resume", false, "continue the interrupted run in the -out file")
	list := flags.Bool("list", false, "print the IDs of the workloads and exit")
	publish := flags.String("publish", "", "regenerate the documentation from this results file and exit")
	flags.Parse(args)
	switch {
	case flags.NArg() > 0 || o.rounds < 1 || o.extra < 0 || o.scale < 1 || o.scale > maxScale:
		return fmt.Errorf("expected no arguments, at least 1 round, no negative -extra, and a scale from 1 to %d", maxScale)
	case !slices.Contains([]string{"", everydayGroup, bulkGroup}, o.group):
		return fmt.Errorf("unknown -group %q: expected %s or %s", o.group, everydayGroup, bulkGroup)
	case *list:
		for _, w := range workloads(1) {
			fmt.Printf("%-22s %s, %s\n", w.ID, w.Route.English, w.Data.English)
		}
		return nil
	case *publish != "":
		r, err := results.Load(*publish)
		if err != nil {
			return err
		}
		return r.Publish(".")
	}
	return run(ctx, o)
}

func run(ctx context.Context, o options) (err error) {
	b, err := newBench(ctx, o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	if o.only == "" && o.programs == "" && o.scale == 1 && !o.resume {
		if err := checkFreeSpace(b.dir, dataBytes); err != nil {
			return err
		}
	}
	if err := b.measure(ctx); err != nil {
		return err
	}
	fmt.Printf("\n%s\n", b.results)
	if cmp.Or(o.only, o.programs, o.previous) != "" || o.scale != 1 || b.fileSystem == "tmpfs" {
		fmt.Printf("The results are in %s. Only a complete run on a disk updates the documentation.\n", o.out)
		return nil
	}
	if err := b.results.Publish("."); err != nil {
		return err
	}
	fmt.Println("Updated the results in tools/bench, and the pages that show them.")
	return nil
}
