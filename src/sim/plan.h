#pragma once

#include <cstdint>
#include <string>

#include "sim/check/history.h"
#include "sim/client.h"
#include "sim/disk.h"
#include "sim/network.h"
#include "sim/v2_client.h"

namespace kvorum::sim {

// The fault model: what may happen to a cluster, and what it owes in spite of it.
//
// - Messages between members may be lost, delayed, reordered and, but for proposals that are forwarded,
//   repeated. Links may drop or refuse everything, or let only small things pass, one way or both ways, for
//   any time. Connections may be reset, and lookups fail. Nothing acknowledged is lost, and no read goes
//   back, whatever the network does.
// - Processes may be asked to end, which they must do within a minute, whatever else goes wrong.
// - Members compact by themselves, and keep what their retention says.
// - Processes may be killed at any instant and stopped for any time. What was written to the file system
//   before a kill is there after it.
// - Machines may lose power: what was not synced is lost, in whole or in parts, sector by sector, and so
//   are names that were not synced with their directory. On any number of machines at once, for what was
//   synced stays.
// - A write or sync of a log may fail. The process ends then; its disk is good again afterwards. Disks may
//   stall.
// - Clocks run up to `clock_drift` too fast or too slow. Elections may come early or late by that much;
//   what is read and written does not depend on any clock.
// - Members are added, as voters or as learners that are promoted once they have caught up, removed,
//   replaced, moved to other URLs, and told to give the leadership away, while clients work: one change at
//   a time, each asked for again until it is to be seen, for nobody knows what became of a call that was
//   not answered. Who is removed may be the leader, or down; but of two voters it is the one that does not
//   lead, for the other could never hear that it is alone. There are 1 to 7 voters at any time. A removed
//   member answers nobody for long: it ends when it hears of its removal or is taken away, and where it is
//   started once more it ends again.
// - Single threads of a process may be slow, by up to seconds a turn, for a while.
// - Disks may be full for a while: nothing gets longer there. The process ends as after any failed write,
//   and its snapshots from others are refused; it comes back when there is room.
// - Bits may flip in a sector of a log or snapshot file at rest, a record of the database may be damaged, the
//   database may be set back to an older state while the log stays, and the whole disk may be emptied or set
//   back to before what all the others have noted of it. The member must repair itself, with no operator.
//   If the log is gone while the database stays, it may also refuse to start, and is replaced. As many at
//   once as lost disks, which they are counted with. A whole sector at the end of the log that turns to zeros
//   is not owed anything: it is what a write that never ended looks like. No sound member takes itself for
//   damaged.
// - The disk or the apply thread of one member may hang for good. In runs with only this and the faults
// above,
//   reads and writes must go on while they last, and a member that hangs must say so and stop leading.
// - Wall clocks may jump by seconds or a day, forwards and backwards. Leases, elections and what is
//   acknowledged do not depend on them; new members' ids are made with them, and stay unique.
// - Members are taken to another release by restarts, one by one, up a minor release at a time, and down
//   again after the cluster was told to downgrade, which may be called off in the middle. In the end the
//   cluster's version is that of the release all members have.
// - Clients are users whose permissions are given and taken away while they work; authentication is switched
// off
//   and on. Nobody is told, at any member, what he had no right to when it was told.
// - The place of an archive may be out of reach for a while. It has no entry that was not agreed on, and no
//   gap, unless members left or lost their disks meanwhile.
// - Locks are held by processes that stand still, lose their leases and forget to give them back. No two hold
// one
//   at one revision.
// - Snapshots of the database are taken at any time, and read while the member goes on: each has the hash
//   that the members have at its revision. Members are defragmented at any time. The database of the
//   simulation has no pages to be free in, so that this does nothing but run; backend/ tests it on the real
//   one, where readers and the writer go on meanwhile and a crash leaves the old file or the new one.
// - Disks may be lost: as many at once as leave most voters theirs, and no further one before the machines
//   that lost theirs have been replaced. Such a machine comes back as a new member, after the old one
//   was removed.
// - What ends by time in the v2 API does so by the time that whoever leads tells to the log: not before that
//   time has come, and soon after it while there is a leader. It began as some member's wall clock, and jumps
//   with none; only a process that starts and leads before it heard of it begins anew with its own.
// - Entries of the log may be of any content, as members of other releases or broken ones write them:
// requests
//   of every kind, and bytes that are none. Each member passes over the same ones, and comes to the same
//   users and roles.
// - A member's address may be somebody else's for a while. No member takes itself for removed by that, and no
//   lease for ended.
// - A value that applying an entry reads may have a wrong checksum. The member repairs itself then.
// - Members come back with and without their abilities. No lease ends early by that.
// - Members compare their hashes at any time. None is ever accused of corruption.
// - Machines with --join are started in any order, emptied, cloned, given other addresses, rebooted in turn
// and
//   lost, with no operator, as long as most voters keep their data. There is one cluster, and no two
//   processes have one ID. It keeps its voters, takes nobody for dead who is not, and lets nobody back whom a
//   person has removed. In the end it is at full strength, spread over its zones, led by priority, and within
//   its quota.
// - One voter of such a cluster may fail for good in any way, and the standby with it. Reads and writes go
//   on, and the cluster is at full strength again while the fault lasts, also if a person removes another
//   voter just then. A member that may be stopped can be, also while followers cannot reach each other.
// - An operator may force a new cluster, or start the first member empty, beside the running cluster. The
//   cluster is not affected, except that members without a quorum yield to a forced start until it is undone.
// - No member calls another one well that has been down for seconds.
// - Messages and files are not forged: whoever can write a correct checksum is no fault but an attack.
//
// When the faults end, every member must answer within `patience`, and all come to the same revision.

/// One run: everything but the seed. Drawn from the seed by `Draw`.
struct Plan {
  uint64_t members = 3;
  uint64_t clients = 8;
  uint64_t watchers = 3;
  uint64_t leasers = 2;
  Workload workload;
  uint64_t v2_clients = 0;
  uint64_t v2_watchers = 0;
  V2Workload v2_workload;
  DiskManner disk;
  NetworkManner network;
  MessageManner messages;
  bool apis = false;         ///< clients come through the v3 and v2 APIs
  bool overloaded = false;   ///< requests wait for each other, and memory is always tight
  bool compression = false;  ///< the cluster is bootstrapped with it
  uint64_t snapshot_count = 100;
  uint64_t snapshot_catchup_entries = 20;
  uint64_t snapshot_bytes = member::MemberOptions().snapshot_bytes;
  MemoryBudget memory{};
  uint64_t max_pending_bytes =
      member::MemberOptions().max_pending_bytes.value();  ///< beyond it, writes are refused
  uint64_t compaction_batch = 1000;                       ///< records
  reads::Limits read_limits;
  bool pre_vote = true;
  bool logs = false;  ///< the observer is told what the members log; it changes nothing of the run
  double clock_drift = 0.01;
  Instant faulty = 30'000'000'000;    ///< how long faults go on
  Instant patience = 30'000'000'000;  ///< how long the cluster may take to be well again
  // Mean time between faults of each kind; 0: none.
  Instant kill_every = 0;
  Instant power_cut_every = 0;
  Instant pause_every = 0;
  Instant cut_every = 0;
  Instant reset_every = 0;  ///< all connections of a machine
  Instant write_error_every = 0;
  Instant all_down_every = 0;
  Instant transfer_every = 0;  ///< of the leadership
  Instant change_every = 0;    ///< of the membership
  Instant disk_loss_every = 0;
  Instant full_every = 0;      ///< disks
  Instant flip_every = 0;      ///< bits of files at rest
  Instant set_back_every = 0;  ///< databases
  Instant log_loss_every = 0;
  Instant empty_every = 0;      ///< a member comes back under its name with an empty disk
  Instant old_image_every = 0;  ///< or with an older image of its disk
  Instant rot_every = 0;        ///< a record of a database
  Instant hang_every = 0;       ///< a disk or an apply thread begins or ends to hang
  Instant scrub_every = 0;
  bool sickness_only = false;    ///< no other faults than these, so the cluster must go on meanwhile
  Instant clock_jump_every = 0;  ///< wall clocks
  Instant slow_every = 0;        ///< threads
  Instant snapshot_every = 0;    ///< of the database, for an operator
  Instant defragment_every = 0;
  Instant upgrade_every = 0;    ///< of a member, or towards the next release
  Instant odd_entry_every = 0;  ///< proposals that no client of ours makes
  Instant reuse_every = 0;      ///< addresses
  Instant damage_every = 0;     ///< values
  Instant ability_every = 0;    ///< a member comes back with other abilities
  Instant archive_keep = 0;     ///< 0: for ever
  Instant inspect_every = 0;    ///< an operator asks for leases and hashes
  Instant terminate_every = 0;
  Instant fork_every = 0;  ///< see Forks; a cluster of one grows to three first
  maintenance::Retention retention;
  Instant hash_check_every = 0;  ///< members compare their hashes, also at each start
  int64_t lease_checkpoint_seconds = 300;
  bool users = false;                  ///< clients are users, whose permissions change
  uint64_t lockers = 0;                ///< who want locks
  bool archive = false;                ///< members keep one together
  Instant archive_away_every = 0;      ///< out of reach, for seconds
  size_t first_release = 3;            ///< of Upgrades
  Instant commit_every = 100'000'000;  ///< of the databases
  /// A process is killed at one in so many rare moments (Recorder::OnRare); 0: at none.
  uint64_t kill_at_one_in = 0;
  struct Autopilot {
    uint32_t voters = 0;    ///< 0: without --join
    uint64_t replicas = 0;  ///< besides `members`
    uint64_t zones = 1;
    uint32_t priorities = 1;  ///< so many different ones
    bool needs_init = false;
    Instant replace_after = 0;
    Instant promote_after = 0;
    Instant fault_every = 0;  ///< see Fleet
    int64_t quota_bytes = 0;
    bool has_outages = false;  ///< see Outages; there are no other faults then
    Instant replica_distance = 0;
  };
  Autopilot autopilot{};

  /// A swarm: each seed has its own mixture of faults, sizes and manners.
  static Plan Draw(uint64_t seed);
  std::string Text() const;
};

}  // namespace kvorum::sim
