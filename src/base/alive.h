#pragma once

#include <memory>
#include <utility>

namespace kvorum {

/// Lets pending tasks check whether their owner still exists. The owner has an Alive as a member, declared
/// last so that the handles expire before the other members are destroyed. A Handle may pass through other
/// threads, but must be tested on the owner's executor.
class Alive {
 public:
  class Handle {
   public:
    explicit operator bool() const { return *alive_; }

   private:
    friend class Alive;
    explicit Handle(std::shared_ptr<const bool> alive) : alive_(std::move(alive)) {}
    std::shared_ptr<const bool> alive_;
  };

  Alive() : alive_(std::make_shared<bool>(true)) {}
  ~Alive() { End(); }
  Alive(const Alive&) = delete;
  Alive& operator=(const Alive&) = delete;

  /// Makes all handles false.
  void End() { *alive_ = false; }
  Handle handle() const { return Handle(alive_); }

 private:
  const std::shared_ptr<bool> alive_;  // shared with the object's tasks
};

}  // namespace kvorum
