#include "operations/bootstrap/etcd_database.h"

#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/status.h"
#include "store/bbolt/bbolt.h"

namespace kvorum::bootstrap {

absl::Status WriteEtcdDatabase(Env& env, const std::string& path, std::unique_ptr<backend::ReadView> view,
                               backend::AppliedPosition position) {
  KVORUM_ASSIGN_OR_RETURN(const auto stream, bbolt::FileStream::Create(std::move(view), position));
  // A name that every release removes at its start.
  const std::string unfinished = ParentDirectory(path) + "/db.tmp.migrate";
  absl::Cleanup remove = [&] { env.RemoveFile(unfinished).IgnoreError(); };
  KVORUM_ASSIGN_OR_RETURN(const auto file, env.OpenForWriting(unfinished, Env::Create::kTruncate));
  while (stream->left_bytes() > 0) {
    KVORUM_ASSIGN_OR_RETURN(const Bytes bytes, stream->Next(size_t{1} << 20));
    KVORUM_RETURN_IF_ERROR(file->Append(bytes.view()));
  }
  KVORUM_RETURN_IF_ERROR(file->Sync());
  KVORUM_RETURN_IF_ERROR(file->Close());
  KVORUM_RETURN_IF_ERROR(env.Rename(unfinished, path));
  std::move(remove).Cancel();
  return env.SyncDirectory(ParentDirectory(path));
}

}  // namespace kvorum::bootstrap
