# Settings of the kvorum service. After a change, run: sudo systemctl restart kvorum
#
# Settings that are not in this file have their defaults. `man kvorum.yaml` lists all settings. The keys are the same as
# in etcd's configuration file. Lines that begin with '#' have no effect. Remove the '#' to use a setting.
# The service ignores flags and environment variables. The manual is in /usr/share/doc/kvorum/manual (from the tarball:
# /usr/local/share/doc/kvorum/manual).

# The name of this member. Each member of a cluster needs a different name.
name: default

# The data directory. No other member may use it.
data-dir: /var/lib/kvorum

# ---- Clients ----

# Addresses to listen on for clients. By default, only programs on this machine can connect. To allow others, add an
# address of this machine:
#   listen-client-urls: http://127.0.0.1:2379,http://10.0.0.1:2379
listen-client-urls: http://127.0.0.1:2379

# Addresses at which clients can reach this member.
advertise-client-urls: http://127.0.0.1:2379

# ---- Other members ----

# A cluster of three members survives the loss of one, a cluster of five the loss of two. To create a cluster, remove
# `name`, `advertise-client-urls` and the three settings below. Then set these, the same on each machine:
#   listen-client-urls: http://0.0.0.0:2379
#   join: 10.0.0.1,10.0.0.2,10.0.0.3
#   join-secret-file: /etc/kvorum/join.secret
# Make the secret with `openssl rand -hex 32`. To add or replace a machine later, give it the same file.
# If the service has already run, its data must be deleted first: see "With the Debian package" in guide/cluster.md.
listen-peer-urls: http://127.0.0.1:2380
initial-advertise-peer-urls: http://127.0.0.1:2380
initial-cluster: default=http://127.0.0.1:2380

# ---- Encryption ----

# With certificates, use URLs that begin with https://. The user kvorum must be able to read the files. Changed
# files are reloaded without a restart.
#client-transport-security:
#  cert-file: /etc/kvorum/server.pem
#  key-file: /etc/kvorum/server.key
#  # If this is set, clients must present a certificate from this CA.
#  trusted-ca-file: /etc/kvorum/ca.pem
#  # Revoked certificates. The section for peers has this key too.
#  crl-file: /etc/kvorum/crl.pem

#peer-transport-security:
#  cert-file: /etc/kvorum/peer.pem
#  key-file: /etc/kvorum/peer.key
#  client-cert-auth: true
#  trusted-ca-file: /etc/kvorum/ca.pem

# ---- Size ----

# Maximum size of the database in bytes (0: 2 GiB). Beyond it, an alarm is raised and writes are refused.
#quota-backend-bytes: 8589934592

# Compact and defragment as the quota requires, keeping as much history as fits.
auto-maintenance: true

# Instead, delete old revisions by age, here those older than a day.
#auto-compaction-mode: periodic
#auto-compaction-retention: 24h

# ---- Backup ----

# Keep every committed change, so that you can restore the data of any point in time. The service may only write below
# /var/lib/kvorum. To allow another directory, run `sudo systemctl edit kvorum` and add:
#   [Service]
#   ReadWritePaths=-/srv/kvorum-archive
#archive: /srv/kvorum-archive

# Encrypt the archive with the first key in this file. Make one with `openssl rand -hex 32`, and keep a copy elsewhere.
#archive-key-file: /etc/kvorum/archive.keys

# ---- Log ----

# The lowest level to log: debug, info, warn or error. `journalctl -u kvorum` shows the log.
#log-level: info
