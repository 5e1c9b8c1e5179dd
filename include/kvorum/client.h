#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/call.h"

/// A client for Kvorum and etcd: keys, transactions, watches and leases. Locks and elections are in
/// kvorum/lock.h.
///
///     auto client = kvorum::Client::Connect({.endpoints = {"10.0.0.1:2379", "10.0.0.2:2379"}});
///     if (!client.ok()) …                                       // the options are invalid
///     auto put = (*client)->Put("config/color", "blue").Wait();
///     if (!put.ok() && kvorum::MayHaveHappened(put.status())) … // read before you write again
///
/// Connect returns immediately, even if no server can be reached. The client switches to another member by
/// itself when one fails. It has one thread. Its methods are thread-safe.
namespace kvorum {

/// Whether a write that failed with this error may still have happened, or may still happen, because the
/// connection broke or the call timed out. After all other errors, the write has not happened and will not.
bool MayHaveHappened(const absl::Status& status);

struct ClientOptions {
  /// "host:port", "http://…", "https://…", "unix:path", "unixs:path". The client uses one that answers.
  std::vector<std::string> endpoints = {"127.0.0.1:2379"};

  // TLS is used for https:// and if any of these is set; http:// is then refused. Changed files are reloaded.
  std::string ca_file;    ///< CA certificates for the servers; empty: those of the system
  std::string cert_file;  ///< the client certificate, and its key
  std::string key_file;
  std::string server_name;            ///< name in the servers' certificates; empty: the endpoint's host
  bool insecure_skip_verify = false;  ///< accepts any certificate: anyone can impersonate the server

  /// The credentials for the login, which is repeated whenever necessary.
  std::string user;
  std::string password;
  /// An existing token, to use instead of a login.
  std::string token;

  /// Added to every key in a request and removed from keys in responses. The client sees no other keys,
  /// and neither lists nor revokes a lease that has any.
  std::string key_prefix;

  /// Timeout of a call, including connecting and retries.
  std::chrono::nanoseconds timeout = std::chrono::seconds(5);
  std::chrono::nanoseconds dial_timeout = std::chrono::seconds(5);
  /// A connection that is idle for keepalive_time is pinged, and closed if there is no answer within
  /// keepalive_timeout.
  std::chrono::nanoseconds keepalive_time = std::chrono::seconds(10);
  std::chrono::nanoseconds keepalive_timeout = std::chrono::seconds(6);

  size_t max_request_bytes = size_t{2} << 20;
  size_t max_response_bytes = INT32_MAX;

  /// Watches, leases and locks keep trying while no member serves them. After a few seconds of that, this is
  /// called with the last error, and with OK when they work again. Runs on the client's thread.
  std::function<void(const absl::Status& why)> on_interruption = nullptr;
};

struct KeyValue {
  std::string key;
  std::string value;
  int64_t create_revision = 0;
  int64_t mod_revision = 0;
  int64_t version = 0;  ///< 1 for a new key, plus 1 for each change
  int64_t lease = 0;    ///< 0: none
};

/// Some keys: KeyRange::Key("a"), KeyRange::Prefix("a/"), KeyRange::Between("a", "b") (without "b"),
/// KeyRange::From("a"), KeyRange::All(). A plain string is a single key.
class KeyRange {
 public:
  KeyRange(std::string key) : begin_(std::move(key)) {}  // NOLINT: a key is a range of one
  KeyRange(std::string_view key) : begin_(key) {}        // NOLINT
  KeyRange(const char* key) : begin_(key) {}             // NOLINT

  static KeyRange Key(std::string key) { return KeyRange(std::move(key)); }
  static KeyRange Prefix(std::string prefix);
  static KeyRange Between(std::string begin, std::string end);
  static KeyRange From(std::string begin);
  static KeyRange All() { return Prefix(""); }

  /// As in etcd's requests: `end` is empty for a single key, and "\0" for all keys from `begin` on.
  const std::string& begin() const { return begin_; }
  const std::string& end() const { return end_; }

 private:
  KeyRange(std::string begin, std::string end) : begin_(std::move(begin)), end_(std::move(end)) {}

  std::string begin_;
  std::string end_;
};

enum class SortBy : uint8_t { kKey, kVersion, kCreateRevision, kModRevision, kValue };

struct GetOptions {
  int64_t revision = 0;  ///< reads the keys as of this revision; 0: the current one
  int64_t limit = 0;     ///< maximum number of keys; 0: no limit
  /// Any member may answer from its own data, which may be out of date. This is cheaper for the cluster.
  bool serializable = false;
  bool keys_only = false;
  bool count_only = false;
  SortBy sort_by = SortBy::kKey;
  bool descending = false;
};
struct GetResult {
  std::vector<KeyValue> pairs;
  int64_t count = 0;     ///< number of all keys in the range, regardless of the limit
  bool more = false;     ///< there are more keys than the limit
  int64_t revision = 0;  ///< revision of the store at the time of the read

  /// The first pair, or null if there is none.
  const KeyValue* first() const { return pairs.empty() ? nullptr : pairs.data(); }
};

struct PutOptions {
  int64_t lease = 0;  ///< the key is deleted when this lease ends
  bool previous = false;
  bool keep_value = false;  ///< changes only the lease; the given value must be empty
  bool keep_lease = false;
};
struct PutResult {
  std::optional<KeyValue> previous;  ///< if requested, and if the key existed
  int64_t revision = 0;              ///< revision of the put
};

struct DeleteOptions {
  bool previous = false;
};
struct DeleteResult {
  int64_t deleted = 0;
  std::vector<KeyValue> previous;
  int64_t revision = 0;
};

/// A condition of a transaction: `Value("a") == "1"`, `Version("a") == 0` (the key does not exist).
struct Condition {
  enum class Target : uint8_t { kVersion, kCreateRevision, kModRevision, kValue, kLease };
  enum class Is : uint8_t { kEqual, kGreater, kLess, kNotEqual };

  KeyRange keys;  ///< the condition must hold for each of them
  Target target = Target::kVersion;
  Is is = Is::kEqual;
  int64_t number = 0;
  std::string text;  ///< to compare a value with
};

/// The left side of a condition.
template <typename Operand, Condition::Target kTarget>
struct Compared {
  KeyRange keys;

  Condition operator==(Operand operand) const { return Make(Condition::Is::kEqual, std::move(operand)); }
  Condition operator!=(Operand operand) const { return Make(Condition::Is::kNotEqual, std::move(operand)); }
  Condition operator<(Operand operand) const { return Make(Condition::Is::kLess, std::move(operand)); }
  Condition operator>(Operand operand) const { return Make(Condition::Is::kGreater, std::move(operand)); }

 private:
  Condition Make(Condition::Is is, Operand operand) const {
    Condition condition{.keys = keys, .target = kTarget, .is = is, .number = 0, .text = {}};
    if constexpr (std::is_same_v<Operand, std::string>) {
      condition.text = std::move(operand);
    } else {
      condition.number = operand;
    }
    return condition;
  }
};
inline Compared<int64_t, Condition::Target::kVersion> Version(KeyRange keys) { return {std::move(keys)}; }
inline Compared<int64_t, Condition::Target::kCreateRevision> CreateRevision(KeyRange keys) {
  return {std::move(keys)};
}
inline Compared<int64_t, Condition::Target::kModRevision> ModRevision(KeyRange keys) {
  return {std::move(keys)};
}
inline Compared<std::string, Condition::Target::kValue> Value(KeyRange keys) { return {std::move(keys)}; }
inline Compared<int64_t, Condition::Target::kLease> LeaseOf(KeyRange keys) { return {std::move(keys)}; }

struct TxnResult;
struct TxnSpec;

/// One operation of a transaction.
class Op {
 public:
  static Op Get(KeyRange keys, GetOptions options = {});
  static Op Put(std::string key, std::string value, PutOptions options = {});
  static Op Delete(KeyRange keys, DeleteOptions options = {});
  static Op Txn(TxnSpec txn);

 private:
  friend class Encoder;
  struct GetOp {
    KeyRange keys;
    GetOptions options;
  };
  struct PutOp {
    std::string key;
    std::string value;
    PutOptions options;
  };
  struct DeleteOp {
    KeyRange keys;
    DeleteOptions options;
  };
  using What = std::variant<GetOp, PutOp, DeleteOp, std::shared_ptr<const TxnSpec>>;
  explicit Op(What what) : what_(std::move(what)) {}
  What what_;
};

/// Runs `then` if all conditions hold, and `otherwise` if not, atomically and at a single revision.
///
///     client->Txn({.when = {Version("a") == 0}, .then = {Op::Put("a", "1")}, .otherwise = {Op::Get("a")}})
struct TxnSpec {
  std::vector<Condition> when;
  std::vector<Op> then;
  std::vector<Op> otherwise;
};
struct TxnResult {
  using Part = std::variant<GetResult, PutResult, DeleteResult, std::shared_ptr<TxnResult>>;
  bool succeeded = false;   ///< all conditions held
  std::vector<Part> parts;  ///< one result for each operation that ran
  int64_t revision = 0;
};

struct Event {
  enum class Type : uint8_t { kPut, kDelete };
  Type type = Type::kPut;
  KeyValue pair;  ///< for a deletion, only the key and the revision
  std::optional<KeyValue> previous;
};
struct WatchOptions {
  int64_t start_revision = 0;  ///< revision of the first event to report; 0: from now on
  bool previous = false;
  bool no_puts = false;
  bool no_deletes = false;
};
/// All events of one or more revisions, in order. The events of a revision are never split.
struct WatchBatch {
  std::vector<Event> events;
  int64_t revision = 0;  ///< all events up to this revision have been reported
};

/// Called with the events of a watch, on the client's thread.
///
/// If the connection fails, the watch continues on another member where it stopped: no event is lost or
/// reported twice. After an error, there are no more calls. The errors are OutOfRange if the next revisions
/// were compacted or the cluster was restored (read the keys, then watch from the revision after that),
/// PermissionDenied, that of a failed login, and Cancelled if the client is destroyed before the watch.
using OnWatch = absl::AnyInvocable<void(absl::StatusOr<WatchBatch>)>;

/// A running watch, which the destructor ends. After that, the callback is not called again, but a call that
/// is already running on the client's thread may still finish.
class Watch {
 public:
  ~Watch();
  Watch(Watch&&) noexcept;
  Watch& operator=(Watch&&) noexcept;

 private:
  friend class Client;
  class Impl;
  explicit Watch(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

struct LeaseInfo {
  int64_t id = 0;
  int64_t granted_seconds = 0;
  int64_t remaining_seconds = 0;  ///< -1: the lease has ended
  std::vector<std::string> keys;
};

/// A lease that is kept alive in the background as long as this object exists. The destructor revokes it
/// without waiting. If no member can be reached, the lease expires by itself.
class Lease {
 public:
  ~Lease();
  Lease(Lease&&) noexcept;
  Lease& operator=(Lease&&) noexcept;

  int64_t id() const;
  /// Whether the lease was renewed in time, as far as this client knows. If something must not happen twice,
  /// also use a fencing token: see kvorum/lock.h.
  bool alive() const;
  /// `lost` runs once, on the client's thread, when the lease has ended or could not be renewed in time.
  void OnLost(absl::AnyInvocable<void()> lost);
  /// Stops the renewals without revoking the lease, which then expires.
  void Release();

 private:
  friend class Client;
  class Impl;
  explicit Lease(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

class Client {
 public:
  /// Errors: InvalidArgument if options contradict each other or a file cannot be read.
  static absl::StatusOr<std::unique_ptr<Client>> Connect(const ClientOptions& options);
  /// Ends all running calls with Cancelled, without waiting for servers. Waits for a running callback.
  ~Client();

  // Make these calls with Wait, Then or co_await (kvorum/call.h). If a member fails, reads are retried on
  // another one until the timeout. Writes are only sent again if they were certainly not carried out. The
  // errors are etcd's: InvalidArgument, NotFound, OutOfRange (a compacted or future revision),
  // PermissionDenied, Unauthenticated, FailedPrecondition and ResourceExhausted; and Unavailable and
  // DeadlineExceeded if the cluster does not answer.

  Call<GetResult> Get(const KeyRange& keys, GetOptions options = {});
  Call<PutResult> Put(const std::string& key, std::string value, PutOptions options = {});
  Call<DeleteResult> Delete(const KeyRange& keys, DeleteOptions options = {});
  Call<TxnResult> Txn(const TxnSpec& txn);
  /// Deletes the history before `revision`. Returns the revision of the store.
  Call<int64_t> Compact(int64_t revision);

  /// Reads a range of any length at a single revision, page by page. `on_page` runs for each page on the
  /// client's thread and returns whether to continue. A page has fewer keys than `page_size` if their values
  /// are large. Returns the revision. Options that sort, limit or count are InvalidArgument.
  using OnPage = absl::AnyInvocable<bool(std::vector<KeyValue> page)>;
  Call<int64_t> Scan(const KeyRange& keys, OnPage on_page, int64_t page_size = 1000, GetOptions options = {});

  /// A watch from now on reports every later write of this client: those writes wait, within their timeout,
  /// until a member has accepted the watch.
  Watch StartWatch(const KeyRange& keys, OnWatch on_watch, WatchOptions options = {});

  /// Creates a lease and keeps it alive. The server may choose a longer `ttl`.
  Call<Lease> GrantLease(std::chrono::seconds ttl);
  Call<LeaseInfo> LookUpLease(int64_t id, bool with_keys = false);
  Call<std::vector<int64_t>> ListLeases();
  Call<std::monostate> RevokeLease(int64_t id);

  /// For internal use by the library.
  class Impl;
  const std::shared_ptr<Impl>& impl() const { return impl_; }

 private:
  explicit Client(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace kvorum
