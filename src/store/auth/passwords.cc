#include "store/auth/passwords.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <array>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "base/check.h"
#include "base/round_robin.h"
#include "store/auth/bcrypt.h"

namespace kvorum::auth {
namespace {

/// Distinct pairs that wait to be checked, and passwords to be hashed: about three seconds of work.
constexpr size_t kMaxWaiting = 64;
/// Of those, of one user: so that nobody who does not know a password keeps the others out.
constexpr size_t kMaxWaitingOfUser = 8;
/// A user who has no pair waiting is admitted beyond kMaxWaiting, up to this number of pairs.
constexpr size_t kMaxWaitingWithFirstOfUser = 1024;
/// Requests that wait for them.
constexpr size_t kMaxRequests = 10'000;
/// Each pair may have so many requests even beyond kMaxRequests.
constexpr size_t kAssuredRequestsOfPair = 16;
/// Right pairs to remember.
constexpr size_t kMaxRemembered = 4096;

using Digest = std::array<uint8_t, 32>;

struct Pair {
  Digest digest;  // of hash and password, under the key
  bool operator==(const Pair& other) const {
    return CRYPTO_memcmp(digest.data(), other.digest.data(), digest.size()) == 0;
  }
  template <typename H>
  friend H AbslHashValue(H state, const Pair& pair) {
    return H::combine_contiguous(std::move(state), pair.digest.data(), pair.digest.size());
  }
};

/// One asker's end of a check. Used on its executor.
struct Waiter final {
  Passwords::Done done;
};

class WaiterTicket final : public Passwords::Ticket {
 public:
  explicit WaiterTicket(std::shared_ptr<Waiter> waiter) : waiter_(std::move(waiter)) {}

 private:
  const std::shared_ptr<Waiter> waiter_;  // the only one that keeps it
};

}  // namespace

class Passwords::State : public std::enable_shared_from_this<State> {
 public:
  State(Executor* executor, int cost) : executor_(*executor), cost_(cost) {
    KVORUM_CHECK(RAND_bytes(key_.data(), key_.size()) == 1, "no random numbers");
  }

  std::unique_ptr<Passwords::Ticket> Check(std::string_view user, const std::string& hash,
                                           const std::string& password, Executor& asker,
                                           Passwords::Done done);
  bool Hash(std::string password, Executor& asker, absl::AnyInvocable<void(std::optional<std::string>)> done);

 private:
  struct Waiting {
    std::vector<std::pair<Executor*, std::weak_ptr<Waiter>>> requests;
  };

  struct Job {
    Pair pair;
    std::string user;
    std::string hash;
    std::string password;
  };

  Pair PairOf(const std::string& hash, const std::string& password) const {
    // With the length: an account without a password has an empty hash.
    const std::string text = std::to_string(hash.size()) + ":" + hash + password;
    Pair pair{};
    unsigned int size = 0;
    KVORUM_CHECK(HMAC(EVP_sha256(), key_.data(), static_cast<int>(key_.size()),
                      reinterpret_cast<const unsigned char*>(text.data()), text.size(), pair.digest.data(),
                      &size) != nullptr &&
                 size == pair.digest.size());
    return pair;
  }
  bool Remembers(const Pair& pair) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return newer_.contains(pair) || older_.contains(pair);
  }
  void Remember(const Pair& pair) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// One more pair of that user is to wait. False: there is no room.
  bool TakePlace(std::string_view user) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// On the executor, once for each job.
  void ComputeNext();
  /// True: nobody waits for it any more, and it is forgotten.
  bool Drop(const Pair& pair, const std::string& user);
  void Finish(const Pair& pair, const std::string& user, bool right);
  Waiting Take(const Pair& pair, const std::string& user) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Executor& executor_;
  const int cost_;
  std::array<unsigned char, 32> key_{};

  absl::Mutex mutex_;
  absl::flat_hash_map<Pair, Waiting> waiting_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<std::string, size_t> waiting_of_user_ ABSL_GUARDED_BY(mutex_);
  RoundRobin<std::string, Job> jobs_ ABSL_GUARDED_BY(mutex_);  // by user
  size_t requests_ ABSL_GUARDED_BY(mutex_) = 0;                // in waiting_
  size_t hashes_ ABSL_GUARDED_BY(mutex_) = 0;                  // to be made
  // Two halves: when the newer is full it takes the older's place.
  absl::flat_hash_set<Pair> newer_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_set<Pair> older_ ABSL_GUARDED_BY(mutex_);
};

void Passwords::State::Remember(const Pair& pair) {
  newer_.insert(pair);
  if (newer_.size() < kMaxRemembered / 2) return;
  older_ = std::move(newer_);
  newer_.clear();
}

bool Passwords::State::TakePlace(std::string_view user) {
  const bool is_first = !waiting_of_user_.contains(std::string(user));
  if (waiting_.size() + hashes_ >= (is_first ? kMaxWaitingWithFirstOfUser : kMaxWaiting)) return false;
  size_t& of_user = waiting_of_user_[std::string(user)];
  if (of_user >= kMaxWaitingOfUser) return false;
  ++of_user;
  return true;
}

std::unique_ptr<Passwords::Ticket> Passwords::State::Check(std::string_view user, const std::string& hash,
                                                           const std::string& password, Executor& asker,
                                                           Passwords::Done done) {
  const Pair pair = PairOf(hash, password);
  auto waiter = std::make_shared<Waiter>();
  std::optional<Verdict> at_once;
  bool first = false;
  {
    absl::MutexLock lock(&mutex_);
    first = !waiting_.contains(pair);
    if (Remembers(pair)) {
      at_once = Verdict::kAllowed;
      Remember(pair);
    } else if (first
                   ? !TakePlace(user)
                   : requests_ >= kMaxRequests && waiting_[pair].requests.size() >= kAssuredRequestsOfPair) {
      at_once = Verdict::kBusy;
    } else {
      waiting_[pair].requests.emplace_back(&asker, waiter);
      ++requests_;
      if (first) jobs_.Push(std::string(user), {pair, std::string(user), hash, password});
    }
  }
  if (at_once) {
    done(*at_once);
    return nullptr;
  }
  waiter->done = std::move(done);
  if (first) executor_.Post([self = shared_from_this()] { self->ComputeNext(); });
  return std::make_unique<WaiterTicket>(std::move(waiter));
}

Passwords::State::Waiting Passwords::State::Take(const Pair& pair, const std::string& user) {
  auto node = waiting_.extract(pair);
  requests_ -= node.mapped().requests.size();
  const auto of_user = waiting_of_user_.find(user);
  if (--of_user->second == 0) waiting_of_user_.erase(of_user);
  return std::move(node.mapped());
}

bool Passwords::State::Drop(const Pair& pair, const std::string& user) {
  absl::MutexLock lock(&mutex_);
  for (const auto& [_, waiter] : waiting_[pair].requests) {
    if (!waiter.expired()) return false;
  }
  Take(pair, user);
  return true;
}

void Passwords::State::ComputeNext() {
  absl::ReleasableMutexLock lock(&mutex_);
  const Job job = jobs_.Pop();
  lock.Release();
  if (!Drop(job.pair, job.user)) Finish(job.pair, job.user, PasswordMatches(job.password, job.hash));
}

void Passwords::State::Finish(const Pair& pair, const std::string& user, bool right) {
  const Verdict verdict = right ? Verdict::kAllowed : Verdict::kDenied;
  Waiting finished;
  {
    absl::MutexLock lock(&mutex_);
    if (right) Remember(pair);
    finished = Take(pair, user);
  }
  for (auto& [asker, waiter] : finished.requests) {
    asker->Post([waiter = std::move(waiter), verdict] {
      const std::shared_ptr<Waiter> alive = waiter.lock();
      if (alive != nullptr && alive->done) std::exchange(alive->done, nullptr)(verdict);
    });
  }
}

bool Passwords::State::Hash(std::string password, Executor& asker,
                            absl::AnyInvocable<void(std::optional<std::string>)> done) {
  {
    absl::MutexLock lock(&mutex_);
    if (waiting_.size() + hashes_ >= kMaxWaiting) return false;
    ++hashes_;
  }
  executor_.Post(
      [self = shared_from_this(), password = std::move(password), &asker, done = std::move(done)]() mutable {
        std::optional<std::string> hash = HashPassword(password, self->cost_);
        {
          absl::MutexLock lock(&self->mutex_);
          --self->hashes_;
        }
        asker.Post([done = std::move(done), hash = std::move(hash)]() mutable { done(std::move(hash)); });
      });
  return true;
}

Passwords::Passwords(Executor* executor, int cost) : state_(std::make_shared<State>(executor, cost)) {}
Passwords::~Passwords() = default;

std::unique_ptr<Passwords::Ticket> Passwords::Check(std::string_view user, const std::string& hash,
                                                    const std::string& password, Executor& asker,
                                                    Passwords::Done done) {
  if (password.empty()) {
    done(Verdict::kDenied);
    return nullptr;
  }
  return state_->Check(user, hash, password, asker, std::move(done));
}

bool Passwords::Hash(std::string password, Executor& asker,
                     absl::AnyInvocable<void(std::optional<std::string>)> done) {
  return state_->Hash(std::move(password), asker, std::move(done));
}

}  // namespace kvorum::auth
