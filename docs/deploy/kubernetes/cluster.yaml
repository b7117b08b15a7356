# A cluster of three nodes. Set the image and the sizes, and make the two Secrets first: see docs/operating/kubernetes.md.

# Names for the nodes. A node needs the others to become ready, so it has its name before that.
apiVersion: v1
kind: Service
metadata:
  name: flow-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: flow
  ports:
    - name: node
      port: 7400
      targetPort: node
---
# The ready nodes, for commands and browsers. Any node answers for the whole cluster.
apiVersion: v1
kind: Service
metadata:
  name: flow
spec:
  selector:
    app.kubernetes.io/name: flow
  ports:
    - name: node
      port: 7400
      targetPort: node
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: flow
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flow
---
# The input and output of jobs, which all nodes must see. Flows that use no files need neither this nor its mount.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: flow-files
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 10Gi
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: flow
spec:
  replicas: 3
  serviceName: flow-nodes
  # After all pods were down, none is ready without a quorum, so they start together. Updates still go pod by pod.
  podManagementPolicy: Parallel
  # Jobs and replicas return to a new pod some seconds after it is ready.
  minReadySeconds: 10
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: flow
  template:
    metadata:
      labels:
        app.kubernetes.io/name: flow
    spec:
      # Longer than -drain-timeout and -stop-timeout together, which are 20 seconds each.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      # The variables for a Service whose name begins with "flyball" would look like flags.
      enableServiceLinks: false
      # The architecture of the image. All nodes of a job must run the same binary.
      nodeSelector: {kubernetes.io/os: linux, kubernetes.io/arch: amd64}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # Two nodes on one machine would be lost together, and with them the quorum.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: flow
      containers:
        - name: node
          image: registry.example.com/flow:1
          command: [/flow, node]
          args:
            # The certificate for *.flow-nodes is valid for each such name.
            - -name=$(POD_NAME).flow-nodes
            - -listen=:7400
            - -advertise=$(POD_NAME).flow-nodes:7400
            - -join=flow-0.flow-nodes:7400,flow-1.flow-nodes:7400,flow-2.flow-nodes:7400
            - -server
            - -bootstrap-expect=3
            # A pod of another cluster may get the address of one of these.
            - -cluster=flow.$(POD_NAMESPACE)
            - -network=lan
            - -data=/data
            # For all jobs together. The rest of the container's limit is for the node and the page cache.
            - -memory=1536MiB
            - -log-format=json
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # These are variables, so that commands in the pod (kubectl exec) have them, too.
            - name: FLYBALL_CA
              value: /tls/ca.crt
            - name: FLYBALL_CERT
              value: /tls/tls.crt
            - name: FLYBALL_KEY
              value: /tls/tls.key
            - name: FLYBALL_TOKEN
              value: "@/token/token"
          ports:
            - name: node
              containerPort: 7400
          # Not /readyz, which fails on all pods while one is missing.
          readinessProbe:
            httpGet: {path: /readyz/node, port: node, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 5
          startupProbe:
            httpGet: {path: /healthz, port: node, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /healthz, port: node, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: files, mountPath: /files}
            - {name: tmp, mountPath: /tmp}
            - {name: tls, mountPath: /tls, readOnly: true}
            - {name: token, mountPath: /token, readOnly: true}
      volumes:
        - name: files
          persistentVolumeClaim: {claimName: flow-files}
        - name: tmp
          emptyDir: {}
        - name: tls
          secret: {secretName: flow-tls, defaultMode: 0440}
        - name: token
          secret: {secretName: flow-token, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
