#pragma once

#include <string>
#include <vector>

#include "absl/container/node_hash_map.h"
#include "sim/explorer/model.h"

namespace kvorum::explorer {

/// The start attempts of stopped machines, decided by bootstrap::Decide.
class StartSteps {
 public:
  explicit StartSteps(Model* model) : model_(*model) {}

  /// Visits every combination of responding and calling machines, with a crash between any two writes.
  void ForEach(const World& world, size_t i, Visit visit);

  struct Outcome {
    std::vector<Machine> stages;  ///< after each write, and at last after the attempt
    std::string description;
    bool names_command = false;
    std::string_view violation{};  ///< see Step
  };
  /// The outcome if all machines respond, and all members have made contact.
  const Outcome& Undisturbed(const World& world, size_t i);

 private:
  /// Sets of machines, as bits.
  struct Reach {
    unsigned answers = 0;
    unsigned calls = 0;
    size_t any = 0;  ///< the machine that the shared name resolves to
  };
  struct Contact {
    Machine machine;
    MemberId leader;
  };

  unsigned Callers(const World& world, size_t i) const;
  Contact ContactOf(const World& world, size_t i, size_t other) const;
  const Outcome& Attempt(const World& world, size_t i, Reach reach);
  bootstrap::Heard ExchangeHandshakes(const World& world, size_t i, Reach reach, Machine& machine) const;
  void Probe(const World& world, size_t i, const Machine& machine, bootstrap::Heard& heard) const;
  void Execute(bootstrap::Plan plan, const World& world, size_t i, const bootstrap::Heard& heard,
               Machine machine, Outcome& outcome);
  absl::Status Recover(const World& world, const bootstrap::Heard& heard,
                       recovery::IdentityRecord& record) const;

  Model& model_;
  absl::node_hash_map<std::string, Outcome> known_;
};

}  // namespace kvorum::explorer
