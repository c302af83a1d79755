// Package osstransfer reads the configuration files of JD Cloud's osstransfer, also known as
// s3transfer: job.cfg, its predecessor config-master and the Java version's application.yml
// describe a job, and ts.cfg holds settings.
// The parser is lenient. It rejects only mistakes that would misplace or omit data.
package osstransfer
