#pragma once

#include <memory>
#include <utility>

#include "node/member/testing/group.h"
#include "operations/maintenance/maintenance.h"

namespace kvorum::maintenance {

using member::FakeCalls;
using member::Group;
using member::World;

/// For World::set_starter: starts the member with its maintenance. `options` must outlive the starter.
inline World::Starter Maintained(const Options* options, std::function<void(bool)> on_serving = nullptr) {
  return [options, on_serving = std::move(on_serving)](World& world, absl::AnyInvocable<void()> ready) {
    const member::Ports& ports = world.ports();
    auto maintenance =
        std::make_shared<Maintenance>(*options, Maintenance::Ports{.member = &world.member(),
                                                                   .executor = ports.maintenance_executor,
                                                                   .calls = ports.calls,
                                                                   .logger = ports.logger,
                                                                   .on_serving = on_serving});
    maintenance->Start(std::move(ready));
    return maintenance;
  };
}

}  // namespace kvorum::maintenance
