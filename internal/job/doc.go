// Package job contains the job handling that the commands and the node share. It converts a job
// file into the fsm.Spec that a cluster stores, and a Spec into the transfer.Job that the engine
// runs. This includes resolving and validating the source and destination, encrypting credentials,
// reading key lists and opening stores. A job's source and destination are called its sides.
//
// The subpackages read a job's records (audit), predict what a job will do (plan), run a job on
// this machine (localrun), write signed reports (report) and write the older tools' file formats
// (export).
package job
