#include "sim/plan.h"

#include <algorithm>
#include <iterator>

#include "fmt/format.h"

namespace kvorum::sim {

namespace {

constexpr Instant kMillisecond = 1'000'000;
constexpr Instant kSecond = 1'000 * kMillisecond;

/// Without the faults that need an operator.
Plan RunsItself(const Plan& usual, Random& random) {
  const auto seconds = [&random](uint64_t low, uint64_t high) {
    return static_cast<Instant>(low + random.Below(high - low + 1)) * kSecond;
  };
  const uint32_t voters = random.OneIn(1, 4) ? 5 : 3;
  Plan plan{.members = voters + random.Below(3),
            .clients = std::min<uint64_t>(usual.clients, 6),
            .watchers = usual.watchers / 2,
            .leasers = usual.leasers / 2,
            .workload = usual.workload,
            .v2_clients = usual.v2_clients / 4,
            .v2_workload = usual.v2_workload,
            .disk = usual.disk,
            .network = usual.network,
            .messages = usual.messages,
            .apis = usual.apis,
            .snapshot_count = usual.snapshot_count,
            .snapshot_catchup_entries = usual.snapshot_catchup_entries,
            .faulty = 60 * kSecond,
            .patience = 120 * kSecond,
            .kill_every = 3 * usual.kill_every,
            .power_cut_every = 3 * usual.power_cut_every,
            .pause_every = 3 * usual.pause_every,
            .cut_every = 2 * usual.cut_every,
            .reset_every = usual.reset_every,
            .all_down_every = 3 * usual.all_down_every,
            .terminate_every = 3 * usual.terminate_every,
            .commit_every = usual.commit_every,
            .autopilot = {.voters = voters,
                          .replicas = random.OneIn(1, 12) ? 20 : random.Below(3),
                          .zones = 1 + random.Below(3),
                          .priorities = static_cast<uint32_t>(1 + random.Below(3)),
                          .needs_init = random.OneIn(1, 3),
                          .replace_after = seconds(1, 3),
                          .promote_after = seconds(1, 2),
                          .fault_every = seconds(3, 10),
                          .quota_bytes = 32 << 10}};
  plan.workload.think = std::max(plan.workload.think, 20 * kMillisecond);
  plan.workload.compact = 0;
  return plan;
}

Plan WithOutages(const Plan& usual, Random& random) {
  const Plan fleet = RunsItself(usual, random);
  Plan plan{.members = fleet.autopilot.voters + 1,
            .clients = 2,
            .watchers = 0,
            .leasers = 0,
            .workload = fleet.workload,
            .apis = fleet.apis,
            .snapshot_count = 10 * fleet.snapshot_count,
            .snapshot_catchup_entries = 10 * fleet.snapshot_catchup_entries,
            .faulty = 70 * kSecond,
            .patience = fleet.patience,
            .autopilot = {.voters = fleet.autopilot.voters,
                          .replicas = random.Below(2),
                          .replace_after = 3 * kSecond + fleet.autopilot.replace_after,
                          .promote_after = fleet.autopilot.promote_after,
                          .quota_bytes = 1 << 20,
                          .has_outages = true,
                          .replica_distance = static_cast<Instant>(random.Below(200)) * kMillisecond}};
  plan.workload.think = 50 * kMillisecond;
  plan.workload.value_bytes = Network::kSmallBytes;
  return plan;
}

/// The fault model has one mistake at a time, so no disk is lost.
Plan WithForks(const Plan& usual, Random& random) {
  Plan plan{.members = random.OneIn(1, 2) ? 1 : usual.members,
            .clients = std::min<uint64_t>(usual.clients, 4),
            .watchers = usual.watchers / 2,
            .leasers = usual.leasers / 2,
            .workload = usual.workload,
            .disk = usual.disk,
            .apis = usual.apis,
            .snapshot_count = usual.snapshot_count,
            .snapshot_catchup_entries = usual.snapshot_catchup_entries,
            .faulty = 80 * kSecond,
            .kill_every = 4 * usual.kill_every,
            .power_cut_every = 4 * usual.power_cut_every,
            .cut_every = 2 * usual.cut_every,
            .transfer_every = usual.transfer_every,
            .fork_every = kSecond};
  plan.workload.think = std::max(plan.workload.think, 20 * kMillisecond);
  return plan;
}

}  // namespace

Plan Plan::Draw(uint64_t seed) {
  Random random(seed ^ 0x5eed);
  Plan plan;
  const auto chance = [&](uint64_t one_in) { return random.OneIn(1, one_in); };
  const auto between = [&](Instant low, Instant high) {
    return low + static_cast<Instant>(random.Below(static_cast<uint64_t>(high - low) + 1));
  };
  constexpr uint64_t kSizes[] = {1, 3, 3, 3, 5, 5, 7};
  plan.members = kSizes[random.Below(std::size(kSizes))];
  plan.clients = 1 + random.Below(20);
  plan.watchers = random.Below(6);
  plan.leasers = random.Below(8);
  plan.workload.think = between(kMillisecond, 50 * kMillisecond);
  plan.workload.keys = 1 + random.Below(40);
  plan.compression = seed % 10 == 1;
  if (plan.compression) plan.workload.value_bytes = 600;  // large enough to be compressed
  if (chance(3)) plan.workload.stay = 2 + random.Below(100);
  plan.snapshot_count = chance(4) ? 1 + random.Below(10) : 10 + random.Below(300);
  plan.snapshot_catchup_entries = random.Below(chance(3) ? 4 : 60);
  if (chance(2)) plan.compaction_batch = 1 + random.Below(100);
  plan.pre_vote = !chance(4);
  plan.clock_drift = static_cast<double>(random.Below(5)) / 100;
  plan.disk.max_sync = between(kMillisecond, 20 * kMillisecond);
  if (chance(3)) plan.disk.stall_one_in = 50 + random.Below(500);
  plan.network.max_delay = between(kMillisecond, 30 * kMillisecond);
  if (chance(2)) plan.messages.lost_one_in = 5 + random.Below(200);
  if (chance(2)) plan.messages.doubled_one_in = 5 + random.Below(200);
  if (chance(2)) plan.messages.late_one_in = 5 + random.Below(100);
  const auto every = [&](Instant low, Instant high) { return chance(2) ? between(low, high) : Instant{0}; };
  plan.kill_every = every(kSecond, 10 * kSecond);
  plan.power_cut_every = every(kSecond, 10 * kSecond);
  plan.pause_every = every(kSecond, 10 * kSecond);
  plan.cut_every = every(kSecond, 10 * kSecond);
  plan.write_error_every = chance(3) ? between(3 * kSecond, 15 * kSecond) : 0;
  plan.all_down_every = chance(4) ? between(8 * kSecond, 20 * kSecond) : 0;
  plan.commit_every = between(50 * kMillisecond, 2 * kSecond);
  plan.transfer_every = chance(3) ? between(kSecond, 10 * kSecond) : 0;
  plan.change_every = chance(2) ? between(kSecond, 10 * kSecond) : 0;
  plan.full_every = chance(4) ? between(3 * kSecond, 15 * kSecond) : 0;
  plan.flip_every = chance(4) ? between(2 * kSecond, 15 * kSecond) : 0;
  plan.set_back_every = chance(5) ? between(2 * kSecond, 15 * kSecond) : 0;
  plan.log_loss_every = chance(6) ? between(3 * kSecond, 15 * kSecond) : 0;
  plan.clock_jump_every = chance(4) ? between(kSecond, 10 * kSecond) : 0;
  plan.slow_every = chance(3) ? between(kSecond, 10 * kSecond) : 0;
  plan.snapshot_every = chance(3) ? between(kSecond, 10 * kSecond) : 0;
  plan.defragment_every = chance(4) ? between(kSecond, 10 * kSecond) : 0;
  if (chance(4)) {
    plan.upgrade_every = between(kSecond / 2, 3 * kSecond);
    plan.first_release = random.Below(4);
  }
  plan.disk_loss_every = chance(4) ? between(2 * kSecond, 15 * kSecond) : 0;
  if (chance(3)) plan.kill_at_one_in = 2 + random.Below(15);
  if (chance(2)) {
    plan.v2_clients = 1 + random.Below(12);
    plan.v2_watchers = random.Below(6);
    plan.v2_workload.think = between(2 * kMillisecond, 60 * kMillisecond);
    plan.v2_workload.keys = 1 + random.Below(12);
    plan.v2_workload.longest_ttl = random.Below(10);
    plan.v2_workload.ttl_one_in = random.Below(8);
  }
  plan.odd_entry_every = chance(3) ? between(20 * kMillisecond, 2 * kSecond) : 0;
  plan.users = chance(3);
  // The v2 clients are anonymous, and authentication refuses them.
  if (plan.users && plan.v2_clients > 0) {
    plan.users = plan.v2_clients % 2 == 0;
    if (plan.users) plan.v2_clients = plan.v2_watchers = 0;
  }
  plan.lockers = chance(3) ? 2 + random.Below(5) : 0;
  plan.archive = chance(3);
  plan.archive_away_every = plan.archive && chance(2) ? between(2 * kSecond, 10 * kSecond) : 0;
  plan.reuse_every = chance(3) ? between(2 * kSecond, 15 * kSecond) : 0;
  plan.damage_every = chance(3) ? between(2 * kSecond, 15 * kSecond) : 0;
  plan.ability_every = chance(6) ? between(2 * kSecond, 10 * kSecond) : 0;
  if (chance(2)) plan.lease_checkpoint_seconds = between(1, 4);
  if (chance(2)) plan.disk.max_sync = between(plan.disk.min_sync, kMillisecond);
  plan.hash_check_every = chance(3) ? between(kSecond / 2, 5 * kSecond) : 0;
  if (!chance(3)) {
    plan.read_limits = {.inline_records = between(1, 8),
                        .inline_bytes = between(1, 400),
                        .piece_records = between(1, 8),
                        .checked_bytes = random.Below(400)};
  }
  plan.terminate_every = chance(3) ? between(kSecond, 10 * kSecond) : 0;
  if (chance(6)) {
    plan.retention.period = std::chrono::nanoseconds(between(kSecond, 8 * kSecond));
  } else if (chance(5)) {
    plan.retention = {.revisions = between(1, 300),
                      .revisions_interval = std::chrono::seconds(between(1, 4))};
  }
  if (chance(8)) plan.max_pending_bytes = 100 + random.Below(1000);
  plan.archive_keep = chance(3) ? between(5 * kSecond, 30 * kSecond) : 0;
  plan.inspect_every = chance(3) ? between(100 * kMillisecond, 2 * kSecond) : 0;
  plan.empty_every = chance(3) ? between(2 * kSecond, 10 * kSecond) : 0;
  plan.old_image_every = chance(3) ? between(kSecond, 6 * kSecond) : 0;
  plan.rot_every = chance(3) ? between(2 * kSecond, 10 * kSecond) : 0;
  plan.hang_every = chance(4) ? between(3 * kSecond, 15 * kSecond) : 0;
  plan.scrub_every = plan.rot_every != 0 || chance(3) ? between(kSecond, 5 * kSecond) : 0;
  plan.apis = chance(3);
  plan.reset_every = chance(3) ? between(kSecond / 2, 8 * kSecond) : 0;
  if (chance(4)) plan.network.window = 2048 + random.Below(8192);
  if (chance(4)) plan.network.lookup_fails_one_in = 10 + random.Below(100);
  if (seed % 3 == 0) {
    // The entries are tiny, so only a tiny budget fills the queues of replication.
    plan.memory = MemoryBudget(uint64_t{32} << 10 << (seed / 3 % 4));
    plan.snapshot_bytes = plan.memory.bytes() / 4;
  }
  plan.overloaded = seed % 4 == 1;
  if (seed % 5 == 4) return RunsItself(plan, random);
  if (seed % 10 == 7) return WithOutages(plan, random);
  if (seed % 20 == 13) return WithForks(plan, random);
  if (plan.members == 1 || !chance(5)) return plan;

  // One kind at a time, so that the sick are a minority.
  Plan calm{.members = plan.members,
            .clients = plan.clients,
            .watchers = plan.watchers,
            .leasers = plan.leasers,
            .workload = plan.workload,
            .apis = plan.apis,
            .snapshot_count = plan.snapshot_count,
            .snapshot_catchup_entries = plan.snapshot_catchup_entries,
            .scrub_every = 2 * kSecond,
            .sickness_only = true};
  if (chance(2)) {
    calm.hang_every = between(4 * kSecond, 10 * kSecond);
  } else {
    calm.flip_every = calm.empty_every = calm.old_image_every = calm.rot_every =
        between(3 * kSecond, 12 * kSecond);
  }
  return calm;
}

std::string Plan::Text() const {
  const auto ms = [](Instant time) { return time / kMillisecond; };
  return fmt::format(
      "members={} clients={}+{}+{} v2={}+{} ttl={}s keys={} think={}ms stay={} "
      "snapshot_count={}+{} batch={} pre_vote={} drift={} sync<={}us stall=1/{} "
      "delay<={}ms lost=1/{} doubled=1/{} late=1/{} kill={}ms power={}ms pause={}ms cut={}ms "
      "write_error={}ms all_down={}ms commit={}ms transfer={}ms change={}ms disk_loss={}ms "
      "full={}ms flip={}ms set_back={}ms log_loss={}ms clock_jump={}ms slow={}ms "
      "snapshot={}ms defragment={}ms upgrade={}ms from {} odd_entry={}ms kill_at=1/{} users={} lockers={} "
      "archive={} away={}ms reuse={}ms damage={}ms ability={}ms checkpoint={}s hash_check={}ms pieces={}+{} "
      "terminate={}ms retention={}ms/{} pending={} keep={}ms inspect={}ms empty={}ms old_image={}ms rot={}ms "
      "hang={}ms scrub={}ms sickness_only={} voters={} replicas={} zones={} priorities={} init={} "
      "replace={}ms outages={} apis={} reset={}ms window={} lookup_fails=1/{} memory={} overloaded={} "
      "fork={}ms",
      members, clients, watchers, leasers, v2_clients, v2_watchers, v2_workload.longest_ttl, workload.keys,
      ms(workload.think), workload.stay, snapshot_count, snapshot_catchup_entries, compaction_batch, pre_vote,
      clock_drift, disk.max_sync / 1000, disk.stall_one_in, ms(network.max_delay), messages.lost_one_in,
      messages.doubled_one_in, messages.late_one_in, ms(kill_every), ms(power_cut_every), ms(pause_every),
      ms(cut_every), ms(write_error_every), ms(all_down_every), ms(commit_every), ms(transfer_every),
      ms(change_every), ms(disk_loss_every), ms(full_every), ms(flip_every), ms(set_back_every),
      ms(log_loss_every), ms(clock_jump_every), ms(slow_every), ms(snapshot_every), ms(defragment_every),
      ms(upgrade_every), first_release, ms(odd_entry_every), kill_at_one_in, users, lockers, archive,
      ms(archive_away_every), ms(reuse_every), ms(damage_every), ms(ability_every), lease_checkpoint_seconds,
      ms(hash_check_every), read_limits.inline_records, read_limits.piece_records, ms(terminate_every),
      ms(retention.period.count()), retention.revisions, max_pending_bytes, ms(archive_keep),
      ms(inspect_every), ms(empty_every), ms(old_image_every), ms(rot_every), ms(hang_every), ms(scrub_every),
      sickness_only, autopilot.voters, autopilot.replicas, autopilot.zones, autopilot.priorities,
      autopilot.needs_init, ms(autopilot.replace_after), autopilot.has_outages, apis, ms(reset_every),
      network.window, network.lookup_fails_one_in, memory.bytes(), overloaded, ms(fork_every));
}

}  // namespace kvorum::sim
