# Three nodes with mutual TLS; see docs/operate/containers.md.
# No orchestrator has run this file. The tests start nodes with its settings.
apiVersion: v1
kind: Service
metadata:
  name: vlog
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # A node becomes ready only after it has reached its peers.
  selector: {app: vlog}
  ports:
    - {name: rpc, port: 7400}
    - {name: https, port: 7480}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: vlog
spec:
  serviceName: vlog
  replicas: 3
  podManagementPolicy: Parallel  # Otherwise the second pod would wait for the first to be ready.
  minReadySeconds: 30
  selector:
    matchLabels: {app: vlog}
  template:
    metadata:
      labels: {app: vlog}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: vlog}
      containers:
        - name: vlogd
          image: localhost/virtuallog:0.1.10  # Replace it with the name in your registry.
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: DOMAIN
              value: vlog.$(NAMESPACE).svc
            - name: VLOG_PEERS
              value: 1=vlog-0.$(DOMAIN):7400,2=vlog-1.$(DOMAIN):7400,3=vlog-2.$(DOMAIN):7400
            - name: VLOG_NETWORK_ADVERTISE  # The node finds its ID by this address.
              value: $(POD).$(DOMAIN):7400
            - name: VLOG_TLS_DIR
              value: /etc/vlogd/tls
          ports:
            - {name: rpc, containerPort: 7400}
            - {name: https, containerPort: 7480}
          readinessProbe:
            httpGet: {path: /readyz/strict, port: https, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests: {cpu: 500m, memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/vlogd}
            - {name: tls, mountPath: /etc/vlogd/tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: vlog-nodes, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: vlog
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: vlog}
