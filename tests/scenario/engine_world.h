// A client of an engine with its metastore and its loglets, for tests.
#ifndef VLOG_TESTS_SCENARIO_ENGINE_WORLD_H_
#define VLOG_TESTS_SCENARIO_ENGINE_WORLD_H_

#include <catch2/catch.hpp>

#include "contract/loglet_suite.h"
#include "loglets/engine/engine_kind.h"
#include "loglets/factory.h"
#include "metastore/engine/engine_metastore.h"

namespace vlog::testing {

// Initializes the prefix if it is new. It tries again after a fault.
inline engine::EngineId IdOfEngine(ContractWorld& world, engine::Engine& engine) {
  StatusOr<engine::EngineId> id;
  for (int tries = 0; !id.ok() && tries < 20; ++tries) {
    id = *world.Run(engine::ReadRoot(&engine));
    if (absl::IsNotFound(id.status())) id = *world.Run(engine::Initialize(&engine, &world.env()));
  }
  INFO(id.status());
  REQUIRE(id.ok());
  return *id;
}

struct EngineClient final : LogletProcess {
  EngineClient(ContractWorld& world, std::unique_ptr<engine::Engine> driver,
               uint64_t max_bytes = loglets::EngineKindOptions().max_bytes)
      : engine(std::move(driver)),
        id(IdOfEngine(world, *engine)),
        metastore(world.env().scheduler(), *engine, id) {
    factory.Register(loglets::NewEngineKind(world.env(), *engine, {"engine", id, max_bytes}));
  }
  loglets::LogletKind& kind() override { return **factory.Find("engine"); }

  std::unique_ptr<engine::Engine> engine;
  engine::EngineId id;
  metastore::EngineMetastore metastore;
  loglets::LogletFactory factory;
};

}  // namespace vlog::testing

#endif  // VLOG_TESTS_SCENARIO_ENGINE_WORLD_H_
