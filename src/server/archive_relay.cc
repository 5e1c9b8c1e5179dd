#include "server/archive_relay.h"

#include <filesystem>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "base/status.h"
#include "base/utf8.h"
#include "operations/archive/format/catalog.h"
#include "operations/archive/format/condition.h"
#include "operations/archive/format/encryption.h"

namespace kvorum::server {

ArchiveRelay::ArchiveRelay(std::unique_ptr<archive::Target> target, ClusterId cluster,
                           const std::string& key_file)
    : target_(std::move(target)),
      folder_(archive::FolderOf(cluster)),
      key_file_(key_file.empty() ? "" : std::filesystem::absolute(key_file).string()) {}

void ArchiveRelay::Read(const kvorumpb::ArchiveRequest& request, bool may_decrypt,
                        absl::AnyInvocable<void(absl::StatusOr<std::string>)> done) {
  thread_.Post([this, request, may_decrypt, done = std::move(done)]() mutable {
    const absl::StatusOr<kvorumpb::ArchiveResponse> response =
        request.request_case() == kvorumpb::ArchiveRequest::kRead ? ReadObject(request.read(), may_decrypt)
                                                                  : List(request.list());
    if (response.ok()) return done(response->SerializeAsString());
    const absl::Status& error = response.status();
    done(archive::IsLost(error) ? error : absl::FailedPreconditionError(error.message()));
  });
}

void ArchiveRelay::Stop() {
  target_->GiveUpAfter({});
  thread_.Stop();
}

absl::StatusOr<kvorumpb::ArchiveResponse> ArchiveRelay::List(const std::string& prefix) {
  const bool is_inside = prefix.starts_with(folder_) && !absl::StrContains(prefix, "..");
  KVORUM_ASSIGN_OR_RETURN(const std::vector<archive::Target::Object> objects,
                          target_->List(is_inside ? prefix : folder_));
  kvorumpb::ArchiveResponse response;
  for (const archive::Target::Object& object : objects) {
    if (!object.name.starts_with(prefix) || !archive::IsArchiveObject(object.name)) continue;
    kvorumpb::ArchiveResponse::Object& listed = *response.add_objects();
    listed.set_name(object.name);
    listed.set_bytes(object.bytes);
  }
  return response;
}

absl::StatusOr<kvorumpb::ArchiveResponse> ArchiveRelay::ReadObject(const std::string& name,
                                                                   bool may_decrypt) {
  if (!name.starts_with(folder_) || absl::StrContains(name, "..") || !archive::IsArchiveObject(name))
    return absl::NotFoundError("kvorum: this cluster's archive has no such object");
  kvorumpb::ArchiveResponse response;
  if (!may_decrypt && !key_file_.empty()) {
    KVORUM_ASSIGN_OR_RETURN(std::string stored, target_->WithoutKeys().Read(name));
    // An object from before the first key is refused, as with a login.
    if (!stored.starts_with(archive::kEncryptedMagic)) return archive::Decrypt({}, name, stored).status();
    response.set_stored(std::move(stored));
    response.set_key_file(ToUtf8(key_file_));
    response.set_why_locked(
        "while authentication is off, only kvorumctl 2.1 or later reads an encrypted archive");
    return response;
  }
  absl::StatusOr<std::string> content = target_->Read(name);
  if (archive::IsLocked(content.status())) {
    response.set_why_locked(ToUtf8(MessageView(content.status())));
    return response;
  }
  KVORUM_RETURN_IF_ERROR(content.status());
  response.set_content(*std::move(content));
  return response;
}

}  // namespace kvorum::server
