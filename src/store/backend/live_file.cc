#include "store/backend/live_file.h"

#include "absl/cleanup/cleanup.h"
#include "base/status.h"
#include "store/backend/backend_format.h"
#include "store/backend/lmdb_env.h"
#include "store/backend/memory_backend.h"

namespace kvorum::backend {

absl::StatusOr<LiveCopy> CopyLiveFile(const std::string& path) {
  KVORUM_ASSIGN_OR_RETURN(const std::shared_ptr<LmdbEnv> env, LmdbEnv::OpenUnvalidatedFile(path));
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, env->BeginRead());
  const absl::Cleanup end = [&] { env->EndRead(txn); };
  LiveCopy copy{.records = MemoryBackend::Create(), .is_compressed = env->compression().is_used()};
  for (const Bucket bucket : {Bucket::kAuth, Bucket::kAuthRoles, Bucket::kAuthUsers, Bucket::kCluster,
                              Bucket::kMembers, Bucket::kMembersRemoved}) {
    RecordCursor cursor(env->TableOf(txn, bucket));
    KVORUM_RETURN_IF_ERROR(cursor.Seek(""));
    while (cursor.valid()) {
      copy.records->Put(bucket, cursor.key(), Bytes::Copy(cursor.value()));
      KVORUM_RETURN_IF_ERROR(cursor.Next());
    }
  }
  RecordCursor keys(env->TableOf(txn, Bucket::kKey), RecordCursor::Values::kStored);
  KVORUM_RETURN_IF_ERROR(keys.Seek(""));
  copy.has_keys = keys.valid();
  // Only later releases update the totals with each commit.
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> totals,
                          GetRecord(MainTableOf(env->TableOf(txn, Bucket::kKey)), kRecordTotalsKey));
  copy.is_of_earlier_release = !RecordTotals::Decode(totals.value_or(""), mdb_txn_id(txn));

  // LMDB keeps the pages of the last two commits, even without a registered reader.
  MDB_envinfo info;
  mdb_env_info(mdb_txn_env(txn), &info);
  if (info.me_last_txnid > mdb_txn_id(txn) + 1) return absl::AbortedError(path + " changed during the read");
  return copy;
}

}  // namespace kvorum::backend
