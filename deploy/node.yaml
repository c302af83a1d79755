# Configuration file for a Brigade node: /etc/brigade/node.yaml.
#
# Each key corresponds to a flag of `brigade node start` and to an environment variable, for example
# peer-port, --peer-port and BRIGADE_PEER_PORT. Flags override variables, and variables override
# this file. The commented-out lines show defaults or example values. To see the effective values
# and their origins, run `brigade node start --config /etc/brigade/node.yaml --print-config`.
#
# `systemctl reload brigade` applies changes to the keys marked "live". All other changes require a
# restart.

# The data directory. The systemd unit sets BRIGADE_DATA=/var/lib/brigade, which overrides this key.
#data: /var/lib/brigade

# The node's display name. The default is the host name.
#name: ""

# For a multi-node cluster, set bind on the first node. On the others, set join and a file with the
# token from brigade node invite (mode 0600, owned by brigade), which only the first start reads.
#join: [10.0.0.1, 10.0.0.2, 10.0.0.3]
#invitation-file: /etc/brigade/invitation

# Set this to true on a machine that may vanish at any moment, such as a spot instance.
#worker: false

# Instead of inviting nodes, you can give all of them the same key file (create it with brigade
# keygen), the number of nodes required to form a new cluster, and the addresses to join.
#cluster-key-file: /etc/brigade/cluster.key
#bootstrap-expect: 1

# Network addresses. A standalone node listens only on loopback.
#http: 127.0.0.1:7460
#http-tls: auto
#metrics-open: false
#bind: 0.0.0.0
#advertise: 10.0.0.1
#peer-port: 7461
#gossip-port: 7462

# Resource limits.
#concurrency: 512      # maximum; if set, it is also the initial concurrency of each job
#memory: auto          # live; the cluster setting `memory` takes precedence

# Restrictions on jobs. Anyone who can submit a job can copy any file that the node's user can read,
# so list the allowed directories in paths. By default, all directories except the node's own are
# allowed. The machine's own cloud credentials are sent only to their provider and to token-hosts.
#paths: [/srv/photos, /mnt/archive]
#token-hosts: [storage.example.com]

# Labels that jobs can use to select nodes (placement.labels).
#label: [site=dc2, disk=ssd]

# Logging and process settings.
#log-level: info       # live; the cluster setting `log.level` takes precedence
#log-format: text      # or json (one object per line)
#log-file: /var/log/brigade/node.log   # if unset, logs go to stderr (the journal)
#log-max-size: 100MiB  # the log file is rotated at this size
#log-max-files: 10     # including the current file
#dump: none            # or headers (log every request to a store)
#stop-timeout: 25s     # live; keep it below the unit's TimeoutStopSec
#core-dumps: false
