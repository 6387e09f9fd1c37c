// The contract of a metastore (metastore/metastore.h) as cases that every kind must pass.
#ifndef VLOG_TESTS_CONTRACT_METASTORE_SUITE_H_
#define VLOG_TESTS_CONTRACT_METASTORE_SUITE_H_

#include <functional>
#include <memory>
#include <string>

#include "metastore/metastore.h"
#include "sim/world/contract_world.h"

namespace vlog::testing::metastore_contract_test {

using StartMetastore = std::function<std::shared_ptr<metastore::Metastore>(ContractWorld&)>;

// Runs every case, each in a world of its own.
void RunSuite(const std::string& kind, const StartMetastore& start,
              const std::function<std::unique_ptr<ContractWorld>()>& new_world);

}  // namespace vlog::testing::metastore_contract_test

#endif  // VLOG_TESTS_CONTRACT_METASTORE_SUITE_H_
