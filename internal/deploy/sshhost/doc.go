// Package sshhost runs commands on other machines over SSH, using the user's keys, agent and known hosts.
package sshhost
