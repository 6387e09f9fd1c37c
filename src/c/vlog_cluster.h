/* Operating a cluster, as in client/cluster_admin.h. */
#ifndef VLOG_C_VLOG_CLUSTER_H_
#define VLOG_C_VLOG_CLUSTER_H_

#include <vlog_store.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct vlog_replication {
  size_t size;
  uint32_t replicas;
  uint32_t write_quorum;
  const uint64_t* nodes; /* IDs up to a 0, or NULL */
  uint64_t allow_fewer_copies;
  uint64_t leader; /* 0: unchanged */
} vlog_replication;

/* Result: text, a JSON object with the fields of ClusterStatus. */
vlog_op* vlog_cluster_status(vlog_store* store);
/* Result: count, sizes and data, notes for the operator. `address` may be NULL. */
vlog_op* vlog_cluster_add(vlog_store* store, uint64_t node, const char* address);
vlog_op* vlog_cluster_drain(vlog_store* store, uint64_t node);
vlog_op* vlog_cluster_remove(vlog_store* store, uint64_t node, int allow_fewer_copies);
vlog_op* vlog_cluster_set_replication(vlog_store* store, const char* log,
                                      const vlog_replication* replication);

#ifdef __cplusplus
}
#endif

#endif /* VLOG_C_VLOG_CLUSTER_H_ */
