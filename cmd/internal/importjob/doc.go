// Package importjob implements `brigade import`. It runs one job from start to end in a single-node cluster inside this
// process.
package importjob
