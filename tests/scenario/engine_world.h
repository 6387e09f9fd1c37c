// A client of an engine with its metastore and its loglets, for tests.
#ifndef VLOG_TESTS_SCENARIO_ENGINE_WORLD_H_
#define VLOG_TESTS_SCENARIO_ENGINE_WORLD_H_

#include <catch2/catch.hpp>

#include "contract/loglet_suite.h"
#include "contract/metastore_suite.h"
#include "loglets/engine/engine_kind.h"
#include "loglets/factory.h"
#include "metastore/engine/engine_metastore.h"

namespace vlog::testing {

// Initializes the prefix if it is new. It tries again after a fault.
inline EngineId IdOfEngine(ContractWorld& world, engine::Engine& engine) {
  StatusOr<EngineId> id;
  for (int tries = 0; !id.ok() && tries < 20; ++tries) {
    StatusOr<engine::Root> root = world.Run(engine::ReadRoot(&engine)).value();
    id = root.ok() ? StatusOr<EngineId>(root->id) : root.status();
    if (absl::IsNotFound(id.status())) {
      id = world.Run(engine::Initialize(&engine, &world.env())).value();
    }
  }
  INFO(id.status());
  REQUIRE(id.ok());
  return *id;
}

struct EngineClient final : LogletProcess {
  EngineClient(ContractWorld& world, std::unique_ptr<engine::Engine> driver)
      : engine(std::move(driver)),
        id(IdOfEngine(world, *engine)),
        metastore(world.env().scheduler(), *engine, id) {
    factory.Register(
        loglets::NewEngineKind(world.env(), *engine, [](const std::string&) { return true; }));
  }
  loglets::LogletKind& kind() override { return **factory.Find(engine->location().kind); }

  std::unique_ptr<engine::Engine> engine;
  EngineId id;
  metastore::EngineMetastore metastore;
  loglets::LogletFactory factory;
};

// Runs the suites of both contracts. Each case has a new world, and an empty engine.
inline void RunEngineSuites(
    const std::string& name,
    const std::function<std::unique_ptr<engine::Engine>(env::Env&)>& connect,
    const std::function<std::unique_ptr<ContractWorld>()>& new_world) {
  auto start = [&](ContractWorld& world) {
    return std::make_unique<EngineClient>(world, connect(world.env()));
  };
  RunLogletSuite(name, start, new_world);
  auto start_metastore = [&](ContractWorld& world) {
    std::shared_ptr<EngineClient> client = start(world);
    return std::shared_ptr<metastore::Metastore>(client, &client->metastore);
  };
  metastore_contract_test::RunSuite(name, start_metastore, new_world);
}

}  // namespace vlog::testing

#endif  // VLOG_TESTS_SCENARIO_ENGINE_WORLD_H_
