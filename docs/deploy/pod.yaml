# One process without a volume. It keeps its checkpoints in a bucket; see docs/operating/kubernetes.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: flow
spec:
  replicas: 1
  # The old pod takes a final checkpoint before the new one starts. If both run, the bucket fences the old one.
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: flow
  template:
    metadata:
      labels:
        app.kubernetes.io/name: flow
    spec:
      # Longer than -stop-timeout, which is 20 seconds.
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      # The variables for a Service whose name begins with "flyball" would look like flags.
      enableServiceLinks: false
      # The architecture of the image.
      nodeSelector: {kubernetes.io/os: linux, kubernetes.io/arch: amd64}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: flow
          image: registry.example.com/flow:1
          command: [/flow, run]
          args:
            - -state=/data/state
            - -copies-url=s3://checkpoints/flow
            - -memory=1536MiB
            - -http=:8080
            - -log-format=json
          # AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION or AWS_ENDPOINT_URL, and FLYBALL_TOKEN for the port.
          envFrom:
            - secretRef: {name: flow-keys}
          ports:
            - name: http
              containerPort: 8080
          # Not /readyz: a bad row or an unavailable bucket fails that, and a Service would lose its only pod, which
          # still serves tables and the console. A restart would not help either, so there is no liveness probe.
          readinessProbe:
            httpGet: {path: /readyz/node, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests: {cpu: "1", memory: 2Gi, ephemeral-storage: 4Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
      volumes:
        # It outlives a restart of the container, which then downloads nothing.
        - name: data
          emptyDir: {}
        - name: tmp
          emptyDir: {}
