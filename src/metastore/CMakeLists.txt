# The contract, and the metastores that need no network.
vlog_library(metastore
  SOURCES metastore.cc file/file_metastore.cc
  DEPS vlog_storage)
vlog_library(metastore_paxos
  SOURCES paxos/access_denial.cc paxos/access_plans.cc paxos/access_table.cc paxos/acceptor_core.cc paxos/acceptor_encoding.cc
          paxos/acceptor_server.cc paxos/cluster_metastore.cc paxos/directory.cc
          paxos/operation_core.cc paxos/paxos_metastore.cc paxos/register_changes.cc paxos/register_client.cc
          paxos/register_lookup.cc paxos/register_purge.cc
          paxos/register_value.cc paxos/register_wire.cc paxos/slot/acceptor.cc paxos/slot/proposer.cc
          paxos/slot/query_tally.cc paxos/value_delta.cc
  DEPS vlog_metastore vlog_consensus vlog_rpc vlog_storage absl::flat_hash_map
  PROTOS paxos/register.proto)
vlog_library(metastore_engine SOURCES engine/engine_metastore.cc DEPS vlog_metastore vlog_engine)
vlog_library(metastore_cluster SOURCES cluster/node_metastore.cc cluster/routed_metastore.cc
             DEPS vlog_metastore_paxos vlog_metastore_engine)
vlog_cold(vlog_metastore_cluster)
