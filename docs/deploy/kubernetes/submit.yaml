# Submits a flow to the cluster of cluster.yaml. It may be repeated: see docs/operating/kubernetes.md.
apiVersion: batch/v1
kind: Job
metadata:
  name: flow-submit
spec:
  # It fails until the cluster has a quorum, and is then tried again.
  backoffLimit: 10
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels:
        app.kubernetes.io/name: flow-submit
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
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
        - name: submit
          image: registry.example.com/flow:1
          command: [/flow, submit, -apply]
          # A job with another directory would count as changed.
          workingDir: /
          # Your flow and its flags.
          args:
            - count
            - -in=/files/in
            - -out=/files/out/counts
            - -parallelism=4
            - -interval=1s
            - -memory=1GiB
          env:
            - name: FLYBALL_TO
              value: flow:7400
            - name: FLYBALL_CA
              value: /tls/ca.crt
            - name: FLYBALL_TOKEN
              value: "@/token/token"
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: tls, mountPath: /tls, readOnly: true}
            - {name: token, mountPath: /token, readOnly: true}
      volumes:
        - name: tls
          secret:
            secretName: flow-tls
            # Not the key, with which the pod could act as a node.
            items:
              - {key: ca.crt, path: ca.crt}
        - name: token
          secret: {secretName: flow-token, defaultMode: 0440}
