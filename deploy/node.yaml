# Configuration of a Brigade node: /etc/brigade/node.yaml. Each key is a flag of `brigade node start` and a variable as well
# (peer-port, --peer-port, BRIGADE_PEER_PORT); the flag wins over the variable, and that over this file. What is commented out
# is the default. `brigade node start --config /etc/brigade/node.yaml --print-config` shows what holds and where it comes from.
# `systemctl reload brigade` has the node read it again: what is marked live changes then, all else takes a restart.

# The data directory. The unit file says /var/lib/brigade by BRIGADE_DATA, which wins over this line.
#data: /var/lib/brigade

# What people call the node; by default the name of the machine.
#name: ""

# A cluster of several nodes: the key that all share (brigade keygen, mode 0600, owner brigade), how many there must be before
# a new cluster begins, and some of them to find the others by.
#cluster-key-file: /etc/brigade/cluster.key
#bootstrap-expect: 1
#join: [10.0.0.1, 10.0.0.2, 10.0.0.3]

# Addresses. Without a cluster key all of them are on loopback.
#http: 127.0.0.1:7460
#http-tls: auto
#metrics-open: false
#bind: 0.0.0.0
#advertise: 10.0.0.1
#peer-port: 7461
#gossip-port: 7462

# How much at once.
#concurrency: 512      # a cap; if it is set, jobs also start with it
#memory: auto          # live; the setting `memory` of the cluster goes before it

# What jobs may use of this machine. Whoever may add jobs can have files copied that the node's user may read: name the folders that are
# meant for it. Without this line they are all but the node's own. The machine's own cloud tokens go to their vendor, and to these hosts.
#paths: [/srv/photos, /mnt/archive]
#token-hosts: [storage.example.com]

# Labels by which jobs select nodes (placement.labels).
#label: [site=dc2, disk=ssd]

# The process.
#log-level: info       # live; the setting `log.level` of the cluster goes before it
#log-format: text      # or json, a document a line
#log-file: /var/log/brigade/node.log   # without it stderr, which is the journal
#log-max-size: 100MiB  # then the file is put aside
#log-max-files: 10     # with the one in use
#stop-timeout: 25s     # live; the unit's TimeoutStopSec is longer
#core-dumps: false
